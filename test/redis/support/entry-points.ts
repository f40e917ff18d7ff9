import type { RedisExecutor } from '../../../src/redis/proposer/executor.js';
import { HttpCommands } from '../../../src/remote-redis/http-commands.js';
import type { RealNode } from '../../harness/support/real-node.js';
import type { Teardown } from '../../system/e2e/teardown.js';
import { localCommands } from './local-commands.js';
import { clientAt, nativeClientAt } from './node-client.js';
import { partsOf, type Words } from './raw-redis.js';

/** Runs a command. In the reply, bytes are Latin-1 text, a status is `+text` and an error `-text`. */
export type EntryPoint = (command: Words) => Promise<unknown>;

const UNBOUNDED = { admitRead: () => {}, admitWrite: () => {} };

/** Sends commands to the Redis port of a node. */
export async function portEntryPoint(t: Teardown, node: RealNode): Promise<EntryPoint> {
  const client = await clientAt(t, node.redisPort);
  return async (command) => fromResp((await client.send([command]))[0]);
}

/** Runs scripts in a thread that ends with the test. */
export function realScripts(t: Teardown): RedisExecutor {
  const scripts = localCommands();
  t.teardown(() => scripts.shutDown());
  return scripts;
}

/** Runs commands through the manager's code for HTTP requests. */
export async function httpEntryPoint(
  t: Teardown,
  node: RealNode,
  nowMs: () => number = Date.now,
  database = 0,
): Promise<EntryPoint> {
  const commands = new HttpCommands(await nativeClientAt(t, node), {
    nowMs,
    local: realScripts(t),
    keyCount: () => 0,
    database,
  });
  return async (command) => {
    const words = command.map((word) => new Uint8Array(Buffer.from(word, 'latin1')));
    return fromHttp((await commands.run([words], UNBOUNDED, () => {}))[0]);
  };
}

export const ENTRY_POINTS: Readonly<Record<string, typeof portEntryPoint>> = {
  'at the Redis port': portEntryPoint,
  'over HTTP': httpEntryPoint,
};

export function fromResp(reply: string): unknown {
  if (reply === '*-1\r\n') return null;
  if (reply[0] === '*' || reply[0] === '>') return partsOf(reply).map(fromResp);
  if (reply[0] === ':') return Number(reply.slice(1));
  if (reply[0] !== '$') return reply.trimEnd();
  return reply === '$-1\r\n' ? null : reply.slice(reply.indexOf('\n') + 1, -2);
}

function fromHttp(reply: unknown): unknown {
  if (Array.isArray(reply)) return reply.map(fromHttp);
  if (reply instanceof Error) return `-${reply.message}`;
  if (reply instanceof Uint8Array) return Buffer.from(reply).toString('latin1');
  if (typeof reply === 'bigint') return Number(reply);
  return typeof reply === 'object' && reply !== null && 'status' in reply ? `+${reply.status}` : reply;
}
