import type { Words } from '../../../../redis/support/raw-redis.js';
import type { Value } from '../../checks/collection-model.js';
import type { WorkloadContext } from '../../run/workload.js';
import { type Answer, Incidents } from '../collections/incidents.js';
import { BANK_DATABASE } from './transfers.js';

/** Two lists, with a few workers that move jobs from one to the other. */
interface Queue {
  readonly database: number;
  readonly waiting: string;
  readonly active: string;
  readonly pushes: Map<Value, Answer>;
  readonly moved: Value[];
  /** Moves that may have taken a job without a reply. */
  unknown: number;
  asleep: number;
}

export const DELAYS_MS: readonly number[] = [0, 2, 20, 300, 1500];
/** Time for a waiter to act after a read has decided a write of unknown outcome. */
export const WAKE_MS = 1000;
const TIMEOUTS_S = ['0', '0', '0', '0.005', '0.3'];
const PUSH_SCRIPT = "return redis.call('rpush', unpack(ARGV))";
const PUSH_BY_MOVES_SCRIPT = `for at = 2, #ARGV do
  redis.call('rpush', 'staged', ARGV[at])
  redis.call('lmove', 'staged', ARGV[1], 'left', 'right')
end`;

/** BLMOVE in atomic databases. Each job is in exactly one list, and no worker stays asleep beside a job. */
export class MovedJobs extends Incidents {
  readonly #queues: Queue[] = [];

  constructor(context: WorkloadContext) {
    super(context, 'moved-jobs', 0.15);
  }

  get activity(): Record<string, number> {
    return { jobs_moved: this.#queues.reduce((sum, { moved }) => sum + moved.length, 0) };
  }

  protected async stage(): Promise<void> {
    const { random } = this;
    // In a busy database, each new proposer wakes all workers, which would hide a lost wake-up.
    const database = this.useDatabase(random.pick([BANK_DATABASE, 17, 20 + (this.#queues.length % 40)]));
    const [waiting, active] = ['waiting', 'active'].map((name) => `${name}-${this.#queues.length}`);
    const queue: Queue = { database, waiting, active, pushes: new Map(), moved: [], unknown: 0, asleep: 0 };
    this.#queues.push(queue);
    for (let left = 1 + random.below(3); left > 0; left--) void this.#work(queue);
    await Promise.all(Array.from({ length: 1 + random.below(2) }, (_, index) => this.#push(queue, index)));
  }

  async #work(queue: Queue): Promise<void> {
    const { random } = this;
    const { database, waiting, active } = queue;
    await this.pause(random.below(random.pick(DELAYS_MS)));
    const connection = await this.connect(random.chance(0.6) ? random.fork(waiting) : random, database);
    const timeout = random.pick(TIMEOUTS_S);
    queue.asleep++;
    const answer = await this.ask(connection, ['BLMOVE', waiting, active, 'LEFT', 'RIGHT', timeout]);
    queue.asleep--;
    connection.close();
    if (answer === 'unknown') queue.unknown++;
    if (typeof answer === 'object' && (answer.value !== null || timeout === '0')) queue.moved.push(answer.value);
  }

  async #push({ database, waiting, pushes }: Queue, index: number): Promise<void> {
    const { random } = this;
    await this.pause(random.below(random.pick(DELAYS_MS)));
    const jobs = Array.from({ length: 1 + random.below(3) }, (_, at) => `j${index}.${at}~${random.pick([0, 300])}`);
    const start = random.pick<Words>([['RPUSH'], ['EVAL', PUSH_SCRIPT, '0'], ['EVAL', PUSH_BY_MOVES_SCRIPT, '0']]);
    const answer = await this.askAny([...start, waiting, ...jobs], database);
    for (const job of jobs) pushes.set(job, answer);
  }

  async judge(): Promise<void> {
    await Promise.all(this.#queues.map((queue) => this.#judge(queue)));
  }

  async #judge(queue: Queue): Promise<void> {
    const { database, waiting, pushes, moved } = queue;
    const fail = (what: string): void => this.context.broken.add(what, waiting);
    const read = (key: string): Promise<readonly Value[]> => this.readAtEnd(['LRANGE', key, '0', '-1'], database);
    const acknowledged = [...pushes].flatMap(([job, answer]) => (typeof answer === 'object' ? [job] : []));
    // This comes first, since a read may wake the worker.
    if (queue.asleep > 0 && acknowledged.length > moved.length + queue.unknown) fail('a worker sleeps beside a job');
    await read(waiting);
    await this.pause(WAKE_MS);
    const [left, active] = [await read(waiting), await read(queue.active)];
    if (queue.asleep > 0 && left.length > 0) fail(`a worker sleeps beside ${left}, also after a read`);
    const found = [...left, ...active];
    if (new Set(found).size < found.length) fail(`a job is there twice: ${left} waiting, ${active} active`);
    for (const job of found) if ((pushes.get(job) ?? 'void') === 'void') fail(`nobody pushed ${job}`);
    for (const job of acknowledged) if (!found.includes(job)) fail(`${job} was pushed, and is in neither list`);
    const isExplained = new Set(moved).size === moved.length && moved.every((job) => active.includes(job));
    if (!isExplained || active.length > moved.length + queue.unknown)
      fail(`workers got ${moved}; active are ${active}`);
  }
}
