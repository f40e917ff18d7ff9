import { type Client, MemDbError } from '@memdb/client';
import { deadlineMs } from './events.js';
import type { Ledger } from './ledger.js';

/** Reads in flight at once. */
const WINDOW = 128;
/** Reading stops after so many problems, since each may have taken a whole deadline. */
const BROKEN_MAX = 20;

/**
 * Reads every key written since `moment` at quorum, and describes each violation. A cluster that has just healed may
 * refuse for a while, so refused reads are retried until a deadline per key.
 */
export async function readBack(client: Client, ledger: Ledger, moment: number = 0): Promise<string[]> {
  const keys = ledger.keysSince(moment);
  const broken: string[] = [];
  let next = 0;
  const reader = async (): Promise<void> => {
    for (let key = keys[next++]; key !== undefined && broken.length < BROKEN_MAX; key = keys[next++]) {
      const problem = await readOne(client, ledger, key);
      if (problem !== undefined) broken.push(problem);
    }
  };
  await Promise.all(Array.from({ length: WINDOW }, reader));
  return broken;
}

async function readOne(client: Client, ledger: Ledger, key: string): Promise<string | undefined> {
  const deadline = Date.now() + deadlineMs;
  for (;;) {
    const read = ledger.beginRead(key);
    try {
      const { value, stamp } = await client.quorumGet(key);
      return ledger.judge(read, value, stamp);
    } catch (error) {
      if (!(error instanceof MemDbError)) throw error;
      if (Date.now() > deadline) return `${key} cannot be read: ${error.message}`;
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  }
}

/** Waits until the replicas of each key agree on it. Returns a key on which they did not within its own deadline. */
export async function agreement(client: Client, keys: readonly string[]): Promise<string | undefined> {
  let next = 0;
  let disagreed: string | undefined;
  const reader = async (): Promise<void> => {
    for (let key = keys[next++]; key !== undefined && disagreed === undefined; key = keys[next++]) {
      if (!(await agreesOn(client, key))) disagreed = key;
    }
  };
  await Promise.all(Array.from({ length: WINDOW }, reader));
  return disagreed;
}

async function agreesOn(client: Client, key: string): Promise<boolean> {
  const deadline = Date.now() + deadlineMs;
  while (Date.now() < deadline) {
    try {
      if ((await client.quorumGet(key, { replies: 'all' })).agreed) return true;
    } catch (error) {
      if (!(error instanceof MemDbError)) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
  return false;
}
