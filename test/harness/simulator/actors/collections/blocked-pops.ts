import type { Value } from '../../checks/collection-model.js';
import type { WorkloadContext } from '../../run/workload.js';
import { type Answer, Incidents } from './incidents.js';

/** A list or sorted set with a few waiters and pushes. */
interface Jobs {
  readonly key: string;
  readonly isList: boolean;
  readonly pushes: Map<Value, Answer>;
  readonly popped: Value[];
  /** Pops that may have taken an element that nobody got. */
  unknown: number;
  /** Waiters without a timeout that have no reply. */
  asleep: number;
}

/** With all of them a pop passes over the keys that its node knows to be empty. */
const EMPTY_KEYS = ['a', 'b', 'c', 'd', 'e'].map((name) => `redis:empty-${name}`);
const DELAYS_MS = [0, 2, 20, 300, 1500];
const TIMEOUTS_S = ['0', '0', '0', '0.005', '0.3'];
/** Time for a waiter to pop after a read has decided a push of unknown outcome. */
const WAKE_MS = 1000;

/**
 * Blocking pops (docs/design/collections.md#blocking-commands). An element reaches at most one waiter, and is lost only
 * with a pop of unknown outcome. No waiter stays asleep beside an element.
 */
export class BlockedPops extends Incidents {
  readonly #all: Jobs[] = [];

  constructor(context: WorkloadContext) {
    super(context, 'jobs', 0.15);
  }

  get activity(): Record<string, number> {
    return { blocking_pops: this.#all.reduce((sum, { popped }) => sum + popped.length, 0) };
  }

  protected async stage(): Promise<void> {
    const { random } = this;
    const isList = random.chance(0.7);
    const jobs: Jobs = { key: this.newKey(), isList, pushes: new Map(), popped: [], unknown: 0, asleep: 0 };
    this.#all.push(jobs);
    for (let left = 1 + random.below(3); left > 0; left--) void this.#wait(jobs);
    await Promise.all(Array.from({ length: 1 + random.below(2) }, (_, index) => this.#push(jobs, index)));
  }

  async #wait(jobs: Jobs): Promise<void> {
    const { random } = this;
    await this.pause(random.below(random.pick(DELAYS_MS)));
    // Most waiters of a key share a node, where one hands its wake-up on to the next.
    const connection = await this.connect(random.chance(0.7) ? random.fork(jobs.key) : random);
    const timeout = random.pick(TIMEOUTS_S);
    const keys = random.chance(0.3) ? [jobs.key, ...EMPTY_KEYS.slice(random.pick([0, 4]))] : [jobs.key];
    jobs.asleep++;
    const answer = await this.ask(connection, [jobs.isList ? 'BLPOP' : 'BZPOPMIN', ...keys, timeout]);
    jobs.asleep--;
    connection.close();
    if (answer === 'unknown') jobs.unknown++;
    if (typeof answer === 'string' || (answer.value === null && timeout !== '0')) return;
    if (Array.isArray(answer.value)) jobs.popped.push(answer.value[1]);
    else this.context.broken.add(`a blocking pop got ${answer.value}`, jobs.key);
  }

  async #push({ key, isList, pushes }: Jobs, index: number): Promise<void> {
    const { random } = this;
    await this.pause(random.below(random.pick(DELAYS_MS)));
    const elements = Array.from({ length: 1 + random.below(3) }, (_, at) => `j${index}.${at}~${random.pick([0, 300])}`);
    const words = isList ? ['RPUSH', key, ...elements] : ['ZADD', key, ...elements.flatMap((one) => ['1', one])];
    const answer = await this.askAny(words);
    for (const element of elements) pushes.set(element, answer);
  }

  async judge(): Promise<void> {
    await Promise.all(this.#all.map((jobs) => this.#judge(jobs)));
  }

  async #judge(jobs: Jobs): Promise<void> {
    const { key, isList, pushes, popped } = jobs;
    const fail = (what: string): void => this.context.broken.add(what, key);
    const acknowledged = [...pushes].flatMap(([element, answer]) => (typeof answer === 'object' ? [element] : []));
    const lostOf = (found: readonly Value[]): Value[] => acknowledged.filter((element) => !found.includes(element));
    // This comes first, since a read may wake the waiter.
    if (jobs.asleep > 0 && lostOf(popped).length > jobs.unknown) fail(`a waiter sleeps beside ${lostOf(popped)}`);
    const read = [isList ? 'LRANGE' : 'ZRANGE', key, '0', '-1'];
    await this.readAtEnd(read);
    await this.pause(WAKE_MS);
    const left = await this.readAtEnd(read);
    if (jobs.asleep > 0 && left.length > 0) fail(`a waiter sleeps beside ${left}, also after a read`);
    const found = [...popped, ...left];
    if (new Set(found).size < found.length) fail(`an element is there twice: ${popped} popped, ${left} left`);
    for (const element of found) if ((pushes.get(element) ?? 'void') === 'void') fail(`nobody pushed ${element}`);
    if (lostOf(found).length > jobs.unknown) fail(`${lostOf(found)} was pushed, and is neither popped nor left`);
  }
}
