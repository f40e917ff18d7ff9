import type { Words } from '../../../../redis/support/raw-redis.js';
import type { SimRandom } from '../../world/sim-random.js';

/** A `queue` is a list that is often empty. The others grow to several levels of pages. */
export type Shape = 'queue' | 'list' | 'hash' | 'zset';
const SHAPES: readonly Shape[] = ['queue', 'queue', 'list', 'list', 'hash', 'zset'];

export const COUNT: Readonly<Record<Shape, Words>> = {
  queue: ['LLEN'],
  list: ['LLEN'],
  hash: ['HLEN'],
  zset: ['ZCARD'],
};
export const READ_ALL: Readonly<Record<Shape, Words>> = {
  queue: ['LRANGE', '0', '-1'],
  list: ['LRANGE', '0', '-1'],
  hash: ['HGETALL'],
  zset: ['ZRANGE', '0', '-1', 'WITHSCORES'],
};

/** Values that share a page, that fill one with few, and that have pages of their own. */
const VALUE_BYTES = [0, 40, 250, 250, 250, 250, 300, 1500];
/** Long names make deep trees. */
const NAME_BYTES = [0, 30, 200, 400];
const NAMES = 300;
const BULK_SIZES = [5, 30, 150];
const TTLS_MS = [1, 30, 300, 1500];
const READS = /^(TYPE|LLEN|LRANGE|HLEN|HGET|HGETALL|ZCARD|ZRANGE)$/;

/** The shape that a key is named after. */
export function shapeOf(key: string): Shape {
  return key.split(/[:-]/)[1] as Shape;
}

export function isRead(commands: readonly Words[]): boolean {
  return commands.every(([name]) => READS.test(name));
}

/** Draws commands without their key. No two elements, values or times to live of a run are equal. */
export class CommandDrawer {
  /** The shapes of the keys that are in use at a time. With few, their clients contend. */
  readonly shapes: readonly Shape[];
  readonly #random: SimRandom;
  /** The share of commands that end a collection. */
  readonly #endShare: number;
  readonly #leases: Set<number> = new Set();
  #values = 0;

  constructor(random: SimRandom, endShare: number) {
    this.shapes = random.chance(0.5) ? SHAPES : [random.pick(SHAPES), random.pick(SHAPES)];
    this.#random = random;
    this.#endShare = endShare;
  }

  value(): string {
    return `v${++this.#values}~${this.#random.pick(VALUE_BYTES)}`;
  }

  command(shape: Shape): Words {
    const random = this.#random;
    if (random.chance(this.#endShare)) return this.#ending();
    if (random.chance(0.1)) return random.pick([COUNT[shape], COUNT[shape], ['TYPE'], READ_ALL[shape]]);
    const many = shape !== 'queue' && random.chance(0.2) ? 1 + random.below(random.pick(BULK_SIZES)) : 1;
    const few = `${1 + random.below(4)}`;
    const from = random.below(100);
    const some = (draw: () => Words): string[] => Array.from({ length: many }, draw).flat();
    const names = (): string[] => [...new Set(some(() => [this.#name()]))];
    const push = (): Words => [random.pick(['RPUSH', 'RPUSH', 'LPUSH']), ...some(() => [this.value()])];
    const pop = (): Words => [random.pick(['LPOP', 'LPOP', 'RPOP']), ...(random.chance(0.3) ? [few] : [])];
    const set = (): Words => ['HSET', ...some(() => [this.#name(), this.value()])];
    const add = (): Words => ['ZADD', ...names().flatMap((name) => [`${random.below(50)}`, name])];
    const draws: Record<Shape, readonly (() => Words)[]> = {
      queue: [push, pop],
      list: [push, push, push, pop, pop, () => ['LRANGE', `${from}`, `${from + 5}`], () => ['LTRIM', few, '400']],
      hash: [set, set, () => ['HDEL', ...names()], () => ['HGET', this.#name()]],
      zset: [add, add, () => ['ZREM', ...names()], () => ['ZPOPMIN', few]],
    };
    return random.pick(draws[shape])();
  }

  #name(): string {
    const number = this.#random.below(NAMES);
    return `m${number}~${NAME_BYTES[number % NAME_BYTES.length]}`;
  }

  #ending(): Words {
    const dice = this.#random.below(4);
    if (dice === 0) return ['SET', this.value()];
    if (dice === 1) return ['DEL'];
    let ttlMs = this.#random.pick(TTLS_MS);
    while (this.#leases.has(ttlMs)) ttlMs++;
    this.#leases.add(ttlMs);
    return ['PEXPIRE', `${ttlMs}`];
  }
}
