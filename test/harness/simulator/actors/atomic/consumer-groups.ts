import type { WorkloadContext } from '../../run/workload.js';
import { type Answer, Incidents } from '../collections/incidents.js';
import { DELAYS_MS, WAKE_MS } from './moved-jobs.js';

interface Consumer {
  readonly name: string;
  /** The ids that it got as new. */
  readonly got: string[];
  /** It waits in XREADGROUP, and all its earlier reads were answered. */
  isAsleep: boolean;
}

interface Queue {
  readonly database: number;
  readonly key: string;
  readonly added: string[];
  readonly consumers: Consumer[];
  readonly acks: Map<string, Answer>;
  /** The answer to the XAUTOCLAIM of `THIEF`, and to the command that removes the group. */
  theft: Answer;
  end: Answer;
}

const THIEF = 'thief';

/**
 * Consumer groups, in atomic databases and in database 0. No two reads get an entry as new. A delivered entry is pending
 * with its owner exactly until it is acknowledged. No consumer sleeps beside a new entry, or after its group has gone.
 */
export class ConsumerGroups extends Incidents {
  readonly #queues: Queue[] = [];

  constructor(context: WorkloadContext) {
    super(context, 'groups', 0.15);
  }

  get activity(): Record<string, number> {
    return { entries_delivered: this.#queues.flatMap(({ consumers }) => consumers.flatMap(({ got }) => got)).length };
  }

  protected async stage(): Promise<void> {
    const { random } = this;
    const database = random.pick([0, 16, 60 + (this.#queues.length % 40)]);
    if (database !== 0) this.useDatabase(database);
    const key = this.newKey();
    if (typeof (await this.askAny(['XGROUP', 'CREATE', key, 'g', '$', 'MKSTREAM'], database)) !== 'object') return;
    const queue: Queue = { database, key, added: [], consumers: [], acks: new Map(), theft: 'void', end: 'void' };
    this.#queues.push(queue);
    for (let left = 1 + random.below(3); left > 0; left--) void this.#consume(queue, `c${left}`);
    const add = async (): Promise<void> => {
      const answer = await this.#askLater(queue, ['XADD', key, '*', 'text', `e~${random.pick([0, 200, 300])}`]);
      if (typeof answer === 'object') queue.added.push(`${answer.value}`);
    };
    await Promise.all(Array.from({ length: 1 + random.below(8) }, add));
    if (random.chance(0.3))
      queue.theft = await this.#askLater(queue, ['XAUTOCLAIM', key, 'g', THIEF, '0', '-', 'COUNT', '2', 'JUSTID']);
    else if (random.chance(0.4))
      queue.end = await this.#askLater(queue, random.chance(0.5) ? ['DEL', key] : ['XGROUP', 'DESTROY', key, 'g']);
  }

  async #askLater({ database }: Queue, words: readonly string[]): Promise<Answer> {
    await this.pause(this.random.below(this.random.pick(DELAYS_MS)));
    return this.askAny(words, database);
  }

  async #consume({ database, key, consumers, acks }: Queue, name: string): Promise<void> {
    const { random } = this;
    await this.pause(random.below(random.pick(DELAYS_MS)));
    const connection = await this.connect(random, database);
    const consumer: Consumer = { name, got: [], isAsleep: true };
    consumers.push(consumer);
    const read = ['XREADGROUP', 'GROUP', 'g', name, 'COUNT', '2', 'BLOCK', '0', 'STREAMS', key, '>'];
    for (;;) {
      const answer = await this.ask(connection, read);
      if (typeof answer !== 'object' || `${answer.value}`.includes('NOGROUP')) break;
      for (const [id] of (answer.value as [string, [string][]][])[0][1]) {
        consumer.got.push(id);
        if (random.chance(0.6)) acks.set(id, await this.ask(connection, ['XACK', key, 'g', id]));
      }
    }
    consumer.isAsleep = false;
    connection.close();
  }

  async judge(): Promise<void> {
    await Promise.all(this.#queues.map((queue) => this.#judge(queue)));
  }

  async #judge(queue: Queue): Promise<void> {
    const { database, key, added, consumers, end } = queue;
    const fail = (what: string): void => this.context.broken.add(what, key);
    const got = consumers.flatMap((one) => one.got);
    const sleepers = consumers.filter(({ isAsleep }) => isAsleep).length;
    if (new Set(got).size < got.length) fail(`an entry was delivered twice as new: ${got}`);
    if (typeof end === 'object' && sleepers !== 0) fail('a consumer sleeps although its group has gone');
    if (end !== 'void') return;
    // This comes first, since a read may wake the consumers.
    if (sleepers !== 0 && sleepers === consumers.length && added.some((id) => !got.includes(id)))
      fail(`the consumers sleep with ${got} of ${added}`);
    await this.readAtEnd(['XRANGE', key, '-', '+'], database);
    await this.pause(WAKE_MS);
    const rest = await this.askAny(['XREADGROUP', 'GROUP', 'g', 'last', 'STREAMS', key, '>'], database);
    if (sleepers !== 0 && typeof rest === 'object' && rest.value !== null)
      fail(`a consumer sleeps beside ${rest.value}`);
    const rows = (await this.readAtEnd(['XPENDING', key, 'g', '-', '+', '99'], database)) as [string, string][];
    for (const problem of problemsOfPending(queue, new Map(rows))) fail(problem);
  }
}

/** `owners` are the pending entries after all have been delivered. */
function* problemsOfPending({ added, consumers, acks, theft }: Queue, owners: Map<string, string>): Generator<string> {
  for (const id of new Set([...added, ...consumers.flatMap(({ got }) => got)])) {
    const [ack = 'void', owner] = [acks.get(id), owners.get(id)];
    if (typeof ack === 'object' && (Number(ack.value) !== 1 || owner !== undefined))
      yield `XACK of ${id} got ${ack.value}, and its owner is ${owner}`;
    if (ack === 'void' && owner === undefined) yield `${id} is lost`;
  }
  const stolen = typeof theft === 'object' ? (theft.value as string[][])[1] : [];
  for (const [id, owner] of owners) {
    if (owner === THIEF && theft === 'unknown') continue;
    const known = stolen.includes(id) ? THIEF : consumers.find(({ got }) => got.includes(id))?.name;
    const knowsAll = owner === THIEF || consumers.some(({ name, isAsleep }) => name === owner && isAsleep);
    if (known === undefined ? knowsAll : known !== owner) yield `${id} went to ${known}, and is pending with ${owner}`;
  }
}
