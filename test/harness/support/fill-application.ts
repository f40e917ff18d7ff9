import type { Client } from '@memdb/client';
import type { ApplicationsReport } from '@memdb/protocol';
import { type KeyCommand, KeyCommands } from '../../../src/migrate/target/key-commands.js';

const TIMEOUT_MS = 60_000;
/** So many entries of a stream fit into the 64 KiB that a `RealCluster` allows a request. */
const ADDS_MAX = 1000;
const YEAR_2100_MS = 4_102_444_800_000;
const QUORUM = { consistency: 'quorum', timeoutMs: TIMEOUT_MS } as const;

/** Elements are short, since any change in what they count then shows most. */
const COLLECTIONS: Readonly<Record<string, (ids: readonly string[]) => KeyCommand[]>> = {
  hash: (ids) => [['hset', ...ids.flatMap((id) => [id, '1'])]],
  set: (ids) => [['sadd', ...ids]],
  zset: (ids) => [['zadd', ...ids.flatMap((id) => [1, id])]],
  list: (ids) => [['rpush', ...ids]],
  stream: (ids) => ids.map((id) => ['xadd', `${id}-0`, 'f', '1']),
};

/** The names of applications, each for one type of data in one store. */
export const FILLINGS: readonly string[] = [
  ...['string', ...Object.keys(COLLECTIONS)].flatMap((type) => [`main-${type}`, `redis-${type}`]),
  'main-plain',
  'main-serial',
];

/** Writes the type of data that an application is named after. `db` has its access key, and `admin` an admin key. */
export class Filling {
  readonly #name: string;
  readonly #db: Client;
  readonly #admin: Client;
  #next = 100_000;
  /** Kept, since the node that tells it may be away later. */
  #known: ApplicationsReport['all'][number] | undefined;

  constructor(name: string, db: Client, admin: Client) {
    this.#name = name;
    this.#db = db;
    this.#admin = admin;
  }

  async fillTo(share: number): Promise<void> {
    const { limitBytes } = await this.#application();
    const bytesMax = /string|plain|serial/.test(this.#name) ? 160 : 40;
    for (let used = 0; used < share; used = await usedShare(this.#admin, this.#name))
      await this.add(Math.min(ADDS_MAX, Math.ceil(((share - used + 0.01) * limitBytes) / bytesMax)));
  }

  async add(count: number): Promise<void> {
    const [db, [store, type]] = [this.#db, this.#name.split('-')];
    const ids = Array.from({ length: count }, () => `${this.#next++}`);
    if (type in COLLECTIONS) {
      const atomic = store === 'redis' ? { database: (await this.#application()).first } : undefined;
      const key = Buffer.from(atomic === undefined ? `${this.#name}:all` : 'all');
      const commands = new KeyCommands(db, TIMEOUT_MS, atomic);
      await commands.write(key, COLLECTIONS[type](ids));
      // After a short write the key no longer keeps the replies of the long one, which would count too.
      await commands.write(key, [['pexpireat', YEAR_2100_MS + this.#next]]);
    } else if (type === 'string')
      await Promise.all(ids.map((id) => (store === 'main' ? db : db.atomic()).set(id, '1')));
    else
      await Promise.all(ids.map((id) => db.counter(id).add(5n, type === 'plain' ? QUORUM : { consistency: 'serial' })));
  }

  async #application(): Promise<ApplicationsReport['all'][number]> {
    this.#known ??= (await reportOf(this.#admin)).all.filter(({ name }) => name === this.#name)[0];
    return this.#known;
  }
}

async function reportOf({ admin, topology }: Client): Promise<ApplicationsReport> {
  return (await admin.status(topology?.nodes[0].number ?? 1)).applications as ApplicationsReport;
}

export async function usedShare(admin: Client, application: string): Promise<number> {
  const { all, usedBytes } = await reportOf(admin);
  return usedBytes[application] / all.filter(({ name }) => name === application)[0].limitBytes;
}
