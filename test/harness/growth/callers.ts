import type { Client } from '@memdb/client';
import type { Redis } from 'ioredis';
import { hold } from '../../system/fault/events.js';

/** A way to count up numbers that are stored under keys. */
export interface Door {
  readonly name: string;
  /** Stores `from + 1`. */
  raise(key: string, from: number): Promise<unknown>;
  read(key: string): Promise<unknown>;
}

export function clientDoors(db: Client): Door[] {
  const quorum = { consistency: 'quorum' } as const;
  return [
    { name: 'set', raise: (key, from) => db.set(key, `${from + 1}`), read: (key) => db.get(key, quorum) },
    {
      name: 'cas',
      raise: (key, from) => db.cas(key, from === 0 ? undefined : `${from}`, `${from + 1}`),
      read: (key) => db.get(key, { consistency: 'serial' }),
    },
    { name: 'counter', raise: (key) => db.counter(key).add(1n, quorum), read: (key) => db.getQuorumCounter(key) },
  ];
}

export function redisDoors(redis: Redis): Door[] {
  const where = `in database ${redis.options.db}`;
  return [
    { name: `SET ${where}`, raise: (key, from) => redis.set(key, from + 1), read: (key) => redis.get(key) },
    { name: `INCR ${where}`, raise: (key) => redis.incr(key), read: (key) => redis.get(key) },
    { name: `HINCRBY ${where}`, raise: (key) => redis.hincrby(key, 'n', 1), read: (key) => redis.hget(key, 'n') },
  ];
}

export interface FailedCall {
  readonly begunMs: number;
  readonly endedMs: number;
  readonly text: string;
}

const KEYS_PER_CALLER = 64;
const PAUSE_MS = 10;

/** One caller for each door. It counts up keys of its own, so it knows what every read must return. */
export class Callers {
  calls = 0;
  slowestMs = 0;
  readonly failed: FailedCall[] = [];
  readonly wrong: string[] = [];
  readonly #ended: Promise<unknown>;
  #isStopping = false;

  constructor(doors: readonly Door[]) {
    this.#ended = Promise.all(doors.map((door, caller) => this.#run(door, caller)));
  }

  /** Each caller reads all its keys once more, and ends. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#ended;
  }

  async #run(door: Door, caller: number): Promise<void> {
    const all: { key: string; least: number; most: number }[] = [];
    const fresh = () => all[all.push({ key: `caller:${caller}:${all.length}`, least: 0, most: 0 }) - 1];
    const check = ({ key, least, most }: (typeof all)[number]): Promise<boolean> =>
      this.#call(`read after ${door.name}`, async () => {
        const found = Number((await door.read(key)) ?? 0);
        if (!(found >= least && found <= most)) this.wrong.push(`${key} of ${door.name} is ${found}, not ${least}`);
      });
    const used = Array.from({ length: KEYS_PER_CALLER }, fresh);
    for (let at = 0; !this.#isStopping; at = (at + 1) % used.length) {
      const count = used[at];
      await check(count);
      count.most++;
      if (await this.#call(door.name, () => door.raise(count.key, count.least))) count.least++;
      // A failed write may take effect at any later time.
      else used[at] = fresh();
      await hold(PAUSE_MS);
    }
    for (const count of all) await check(count);
  }

  async #call(name: string, call: () => Promise<unknown>): Promise<boolean> {
    const begunMs = Date.now();
    this.calls++;
    try {
      await call();
      return true;
    } catch (error) {
      this.failed.push({ begunMs, endedMs: Date.now(), text: `${name}: ${error}` });
      return false;
    } finally {
      this.slowestMs = Math.max(this.slowestMs, Date.now() - begunMs);
    }
  }
}
