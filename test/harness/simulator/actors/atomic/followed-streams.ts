import type { Value } from '../../checks/collection-model.js';
import type { WorkloadContext } from '../../run/workload.js';
import { type Answer, Incidents } from '../collections/incidents.js';
import { DELAYS_MS, WAKE_MS } from './moved-jobs.js';
import { BANK_DATABASE } from './transfers.js';

type Entry = readonly [id: string, fields: readonly [name: string, text: string]];

interface Follower {
  readonly entries: Entry[];
  isAsleep: boolean;
}

interface Followed {
  readonly database: number;
  readonly key: string;
  readonly adds: Map<string, Answer>;
  readonly followers: Follower[];
}

/**
 * XREAD BLOCK, in atomic databases and in database 0. An entry is added once, with the id that its XADD replied. Each
 * follower gets the entries in their order, and does not stay asleep before the last.
 */
export class FollowedStreams extends Incidents {
  readonly #streams: Followed[] = [];

  constructor(context: WorkloadContext) {
    super(context, 'streams', 0.1);
  }

  get activity(): Record<string, number> {
    return {
      entries_followed: this.#streams.flatMap(({ followers }) => followers.flatMap((one) => one.entries)).length,
    };
  }

  protected async stage(): Promise<void> {
    const { random } = this;
    const database = random.pick([0, BANK_DATABASE, 60 + (this.#streams.length % 40)]);
    if (database !== 0) this.useDatabase(database);
    const key = database === 0 ? this.newKey() : `stream-${this.#streams.length}`;
    const stream: Followed = { database, key, adds: new Map(), followers: [] };
    this.#streams.push(stream);
    for (let left = 1 + random.below(3); left > 0; left--) void this.#follow(stream);
    await Promise.all(Array.from({ length: 1 + random.below(4) }, (_, index) => this.#add(stream, index)));
  }

  async #follow({ database, key, followers }: Followed): Promise<void> {
    const { random } = this;
    await this.pause(random.below(random.pick(DELAYS_MS)));
    const connection = await this.connect(random.chance(0.6) ? random.fork(key) : random, database);
    const follower: Follower = { entries: [], isAsleep: true };
    followers.push(follower);
    while (follower.isAsleep) {
      const after = follower.entries.at(-1)?.[0] ?? '0';
      const answer = await this.ask(connection, ['XREAD', 'COUNT', '2', 'BLOCK', '0', 'STREAMS', key, after]);
      if (typeof answer === 'object' && Array.isArray(answer.value)) follower.entries.push(...answer.value[0][1]);
      else {
        follower.isAsleep = false;
        if (typeof answer === 'object') this.context.broken.add(`XREAD got ${answer.value}`, key);
      }
    }
    connection.close();
  }

  async #add({ database, key, adds }: Followed, index: number): Promise<void> {
    const { random } = this;
    await this.pause(random.below(random.pick(DELAYS_MS)));
    const text = `e${index}~${random.pick([0, 300])}`;
    adds.set(text, await this.askAny(['XADD', key, '*', 'text', text], database));
  }

  async judge(): Promise<void> {
    await Promise.all(this.#streams.map((stream) => this.#judge(stream)));
  }

  async #judge({ database, key, adds, followers }: Followed): Promise<void> {
    const fail = (what: string): void => this.context.broken.add(what, key);
    const read = (): Promise<readonly Value[]> => this.readAtEnd(['XRANGE', key, '-', '+'], database);
    const acknowledged = [...adds].flatMap(([text, answer]) =>
      typeof answer === 'object' ? [[text, answer.value]] : [],
    );
    // This comes first, since a read may wake the follower.
    if (followers.some(({ entries, isAsleep }) => isAsleep && entries.length < acknowledged.length))
      fail('a follower sleeps before an acknowledged entry');
    await read();
    await this.pause(WAKE_MS);
    const all = (await read()) as readonly Entry[];
    const ids = new Map(all.map(([id, [, text]]) => [text as Value, id]));
    if (ids.size < all.length) fail(`an entry is there twice: ${all}`);
    for (const [, [, text]] of all) if ((adds.get(text) ?? 'void') === 'void') fail(`nobody added ${text}`);
    for (const [text, id] of acknowledged)
      if (ids.get(text) !== id) fail(`${text} got ${id}, and has ${ids.get(text)}`);
    for (const { entries, isAsleep } of followers)
      if (`${entries}` !== `${isAsleep ? all : all.slice(0, entries.length)}`)
        fail(`a follower got ${entries} of ${all}`);
  }
}
