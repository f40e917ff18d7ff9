import type { Words } from '../../../../redis/support/raw-redis.js';
import type { WorkloadContext } from '../../run/workload.js';
import { type Answer, Incidents } from '../collections/incidents.js';

const DATABASE = 27;
const COMMANDS = 24;
const PUSH = `for n = 1, tonumber(ARGV[2]) do end return redis.call('RPUSH', KEYS[1], ARGV[1])`;

/** The commands of one connection on one list. Each write appends its own index. */
export interface Stream {
  readonly key: string;
  readonly answers: readonly Answer[];
  readonly writes: readonly boolean[];
}

/**
 * Connections that many callers share, as ioredis has: they send while earlier commands are in flight. Their commands take effect
 * once and in order, and a read sees all earlier writes and no later one. Only a write whose outcome is unknown may come late.
 */
export class SharedConnections extends Incidents {
  readonly #streams: Stream[] = [];

  constructor(context: WorkloadContext) {
    super(context, 'shared', 0.12);
    this.useDatabase(DATABASE);
  }

  get activity(): Record<string, number> {
    return { shared_connections_judged: this.#streams.length };
  }

  protected async stage(): Promise<void> {
    const { random } = this;
    const connection = await this.connect(random, DATABASE);
    const key = `list${random.uint32()}`;
    const [writeShare, gapMsMax] = [random.pick([0.2, 0.5, 0.9]), random.pick([3, 8, 40])];
    const writes = Array.from({ length: COMMANDS }, () => random.chance(writeShare));
    const asked: Promise<Answer>[] = [];
    for (const [index, isWrite] of writes.entries()) {
      asked.push(this.ask(connection, isWrite ? this.#write(key, index) : ['LLEN', key]));
      if (random.chance(0.7)) await this.pause(random.between(0, gapMsMax));
    }
    this.#streams.push({ key, writes, answers: await Promise.all(asked) });
    connection.close();
  }

  /** Some scripts end their frame early, and some must go alone. */
  #write(key: string, index: number): Words {
    const { random } = this;
    if (random.chance(0.9)) return ['RPUSH', key, `${index}`];
    return ['EVAL', PUSH, '1', key, `${index}`, `${random.pick([0, 3000, 30_000, 300_000])}`];
  }

  async judge(): Promise<void> {
    for (const stream of this.#streams) {
      const list = (await this.readAtEnd(['LRANGE', stream.key, '0', '-1'], DATABASE)).map(Number);
      const problem = problemOf(stream, list);
      if (problem !== undefined) this.context.broken.add(`${problem}; the list is ${list}`, stream.key);
    }
  }
}

/** What is wrong with the replies of a connection, given its list at the end; undefined if nothing is. */
export function problemOf({ answers, writes }: Stream, list: readonly number[]): string | undefined {
  if (new Set(list).size !== list.length) return 'a write has taken effect twice';
  const certain = list.filter((index) => answers[index] !== 'unknown');
  let least = 0;
  for (const [index, answer] of answers.entries()) {
    const lengthAfter = list.indexOf(index) + 1;
    if (answer === 'void' && lengthAfter !== 0) return `the refused write ${index} has taken effect`;
    if (typeof answer !== 'object') continue;
    const length = Number(answer.value);
    const later = certain.filter((other) => other > index).map((other) => list.indexOf(other));
    const isRight = writes[index] ? length === lengthAfter && length > least : length >= least;
    if (!isRight || length > Math.min(list.length, ...later)) return `command ${index} has found ${answer.value}`;
    least = length;
  }
  return undefined;
}
