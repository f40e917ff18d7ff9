import { type Client, connect, type MemDbError } from '@memdb/client';
import { CountingConnection, type Doors, encoded } from '../generators/burst.js';
import { redisPassword } from '../generators/redis-opening.js';
import { createApplication } from '../peers/application.js';
import { type MemdbPeer, memdbMetric } from '../peers/memdb.js';

/** Plain keys outside applications, and the two stores of an application. */
export const STORES: readonly string[] = ['plain', 'main', 'redis'];
/** An application at its very limit would refuse overwrites, and a burst needs some room too. */
const APPLICATION_FILL = 0.97;
const [CONNECTIONS, DEPTH, FILLING_DEPTH] = [6, 100, 500];
/** This share of the keys is also deleted and expires, and twice that share of the writes goes to them. */
const FLEETING_SHARE = 0.02;
const TTL_MS = 2000;
const PATIENT = { timeoutMs: 30_000 };

export interface Plan {
  readonly store: string;
  readonly settings: Readonly<Record<string, string>>;
  /** The data that is said to fit. */
  readonly bytes: number;
  readonly value: string;
}

/** The rules of docs/reference/memory.md. */
export function planOf(machineBytes: number, store: string, valueBytes: number): Plan {
  const max = Math.floor((10 * (machineBytes / 2 ** 20 - 576)) / 11) * 2 ** 20;
  const bytes = Math.floor(store === 'plain' ? (4 * max) / 5 : (2 * max) / 3);
  return { store, settings: { 'storage.max_memory': `${max}` }, bytes, value: 'v'.repeat(valueBytes) };
}

/** What a stretch of writes has met. */
export class Churn {
  writes = 0;
  seconds = 0;
  refusedForMemory = 0;
  /** Of a batch of `DEPTH` writes. */
  longestMs = 0;
  readonly #errors: Map<string, number> = new Map();

  onError(text: string): void {
    if (/^OOM|^memory-full/.test(text)) this.refusedForMemory++;
    this.#errors.set(text, (this.#errors.get(text) ?? 0) + 1);
  }

  get text(): string {
    const errors = [...this.#errors].map(([text, count]) => `${count} × ${text}`).join(', ') || '0';
    return `${Math.round(this.writes / this.seconds)} writes/s for ${Math.round(this.seconds)} s, longest ${Math.round(this.longestMs)} ms, errors ${errors}`;
  }
}

interface Write {
  readonly key: string;
  readonly kind: 'set' | 'expire' | 'delete';
}

type Store = Pick<Client, 'set' | 'delete' | 'range'>;

/** Fills one store, and writes to it as fast as it can: through MemDB's client, and through Redis where that reaches it. */
export class FullStore {
  readonly doors: Doors;
  readonly #plan: Plan;
  readonly #httpPort: number;
  readonly #client: Client;
  readonly #store: Store;
  #keys = 0;

  private constructor({ redisPorts, httpPorts }: MemdbPeer, plan: Plan, password: string, client: Client) {
    this.#plan = plan;
    this.#httpPort = httpPorts[0];
    this.doors = { ports: redisPorts, password };
    this.#client = client;
    this.#store = plan.store === 'redis' ? (client.atomic() as unknown as Store) : client;
  }

  static async open(memdb: MemdbPeer, plan: Plan): Promise<FullStore> {
    if (plan.store === 'plain')
      return new FullStore(memdb, plan, redisPassword(memdb.credentials), await connect(memdb.url));
    const { clientUrl, redisUrl } = await createApplication(memdb, undefined, `${plan.bytes}`);
    const password = decodeURIComponent(new URL(redisUrl).password);
    return new FullStore(memdb, plan, password, await connect(clientUrl));
  }

  close(): Promise<void> {
    return this.#client.close();
  }

  get keys(): number {
    return this.#keys;
  }

  /** Adds keys up to this share of the plan. */
  async fill(share: number): Promise<Churn> {
    const { store, bytes, value } = this.#plan;
    const wanted = share * bytes * (store === 'plain' ? 1 : APPLICATION_FILL);
    const metric = store === 'plain' ? 'memdb_live_bytes' : 'memdb_application_used_bytes';
    const next = (): Write => ({ key: keyOf(this.#keys++), kind: 'set' });
    const nodes = [...this.doors.ports.keys()];
    // The first half shows what a key takes.
    await this.#write(next, () => this.#keys >= wanted / 2 / value.length, nodes, true);
    const keys = (wanted * this.#keys) / (await memdbMetric(this.#httpPort, metric));
    return await this.#write(next, () => this.#keys >= keys, nodes, true);
  }

  /** Overwrites random keys. */
  overwrite(count: number): Promise<Churn> {
    let left = count;
    const next = (): Write => {
      left--;
      return { key: keyOf(Math.random() * this.#keys), kind: 'set' };
    };
    return this.#write(next, () => left <= 0, [...this.doors.ports.keys()]);
  }

  /** Also deletes keys and lets them expire. Redis clients connect to the nodes `through`. */
  async churnDuring(work: () => Promise<unknown>, through: readonly number[]): Promise<Churn> {
    let isOver = false;
    const next = (): Write => {
      const draw = Math.random() / FLEETING_SHARE;
      if (draw >= 2) return { key: keyOf(Math.random() * this.#keys), kind: 'set' };
      return { key: keyOf(Math.random() * FLEETING_SHARE * this.#keys), kind: draw < 1 ? 'expire' : 'delete' };
    };
    const writing = this.#write(next, () => isOver, through);
    await work().finally(() => {
      isOver = true;
    });
    return await writing;
  }

  /** The first builds an index of all keys. */
  async readRange(): Promise<void> {
    for await (const _ of this.#store.range({ prefix: 'key:', limit: 1, ...PATIENT })) return;
    throw new Error('the range is empty');
  }

  async #write(
    next: () => Write,
    isOver: () => boolean,
    through: readonly number[],
    isFilling = false,
  ): Promise<Churn> {
    const depth = isFilling ? FILLING_DEPTH : DEPTH;
    const churn = new Churn();
    const doors = { ...this.doors, ports: through.map((node) => this.doors.ports[node]) };
    const open = (at: number) => CountingConnection.open(doors, at, 0, (text) => churn.onError(text));
    const connections = await Promise.all(
      Array.from({ length: this.#plan.store === 'main' ? 0 : CONNECTIONS }, (_, at) => open(at)),
    );
    const call = (write: Write) => this.#call(write).catch(({ code }: MemDbError) => churn.onError(code));
    const senders = [
      ...connections.map(
        (connection) => (writes: Write[]) => connection.send(writes.map((write) => commandOf(write, this.#plan.value))),
      ),
      // Redis clients fill faster.
      ...Array.from(
        { length: isFilling && connections.length !== 0 ? 0 : CONNECTIONS },
        () => (writes: Write[]) => Promise.all(writes.map(call)),
      ),
    ];
    const beganMs = performance.now();
    await Promise.all(
      senders.map(async (send, at) => {
        while (!isOver() && connections[at]?.isOpen !== false) {
          const sentMs = performance.now();
          await send(Array.from({ length: depth }, next));
          churn.longestMs = Math.max(churn.longestMs, performance.now() - sentMs);
          churn.writes += depth;
        }
      }),
    );
    churn.seconds = (performance.now() - beganMs) / 1000;
    for (const connection of connections) connection.close();
    return churn;
  }

  #call({ key, kind }: Write): Promise<unknown> {
    if (kind === 'delete') return this.#store.delete(key, PATIENT);
    return this.#store.set(key, this.#plan.value, kind === 'set' ? PATIENT : { ...PATIENT, ttlMs: TTL_MS });
  }
}

function keyOf(number: number): string {
  return `key:${`${Math.floor(number)}`.padStart(12, '0')}`;
}

function commandOf({ key, kind }: Write, value: string): (string | Buffer)[] {
  if (kind === 'delete') return encoded('DEL', key);
  return kind === 'set' ? encoded('SET', key, value) : encoded('SET', key, value, 'PX', `${TTL_MS}`);
}
