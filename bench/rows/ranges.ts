import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, connect } from '@memdb/client';
import { Etcd3 } from 'etcd3';
import { chosen } from '../choices.js';
import { attempt, type Context, type Part, profileFolder } from '../context.js';
import { type Caller, inTurns, longestCallMs, roundsOf } from '../generators/callers.js';
import { startEtcd } from '../peers/etcd.js';
import { type MemdbPeer, memdbTotal, withMemdb } from '../peers/memdb.js';
import { measureAtomicRanges } from './atomic-ranges.js';
import { atLeast, atMost, type Bound, type Row, rowOfCpu, rowOfFigures, rowOfRounds } from './row.js';

const CHOICES = { loads: ['plain', 'update', 'atomic'], nodes: ['3', '12'] };
const [KEYS, FEW_KEYS, SMALL_SCOPE_KEYS] = [1_000_000, 10_000, 1000];
/** The queue loses this share of as many keys as the cluster has. */
const DELETED_SHARE = 0.1;
const CALLERS = 64;
const ETCD_PUTS_PER_TRANSACTION = 100;
const VALUE = JSON.stringify('v'.repeat(98));
const PATIENT = { timeoutMs: 60_000 };

/** A customer has ten orders, so each digit less of a prefix has ten times the rows. */
const orderKey = (at: number): string => `order:${`${at}`.padStart(10, '0')}`;

interface Store {
  readonly pids: readonly number[];
  /** The values of the keys with a prefix, the highest first. */
  values(prefix: string, limit: number): Promise<readonly string[]>;
}

export const ranges: Part = {
  about: 'keys in order among a million, beside etcd: pages, the index, a dead node, and the head of a queue',
  choices: CHOICES,
  async measure(context) {
    const { choices, keys = KEYS } = context.options;
    if (keys % FEW_KEYS !== 0) throw new Error(`--keys needs a multiple of ${FEW_KEYS}`);
    const loads = chosen(choices, CHOICES, 'loads');
    for (const nodes of chosen(choices, CHOICES, 'nodes'))
      for (const load of loads.filter((name) => name !== 'atomic'))
        await attempt(context, `${load} on ${nodes}`, () => new Trial(context, load, Number(nodes), keys).run());
    if (loads.includes('atomic')) await attempt(context, 'atomic', () => measureAtomicRanges(context, keys));
  },
};

function pagesOf(store: Store, keys: number, rows: number): Caller {
  const call = async (): Promise<void> => {
    const prefix = orderKey(Math.floor(Math.random() * keys)).slice(0, -Math.log10(rows));
    const values = await store.values(prefix, rows);
    assert.ok(values.length === rows && values[0] === VALUE, `${prefix} has ${values.length} rows`);
  };
  return { pids: store.pids, call };
}

function storeOf(db: Client, pids: readonly number[], reverse = true): Store {
  const values = async (prefix: string, limit: number): Promise<string[]> => {
    const found: string[] = [];
    for await (const { value } of db.range({ prefix, reverse, limit })) found.push(value as string);
    return found;
  };
  return { pids, values };
}

/** All rows of one kind of keys on one size of cluster. */
class Trial {
  readonly #context: Context;
  readonly #load: string;
  readonly #nodes: number;
  readonly #keys: number;

  constructor(context: Context, load: string, nodes: number, keys: number) {
    this.#context = context;
    this.#load = load;
    this.#nodes = nodes;
    this.#keys = keys;
  }

  async run(): Promise<void> {
    const amongFew = await this.#withOrders(FEW_KEYS, async (db, { pids }) => {
      const [rounds] = await roundsOf(this.#context, [pagesOf(storeOf(db, pids), FEW_KEYS, 10)], 1);
      return rounds;
    });
    await this.#withOrders(this.#keys, async (db, memdb) => {
      await this.#measureFirstCalls(db, memdb);
      const [rounds] = await roundsOf(this.#context, [pagesOf(storeOf(db, memdb.pids), this.#keys, 10)], 1);
      this.#add(rowOfCpu('CPU for ten rows', 'among 10,000 keys', { memdb: rounds, peer: amongFew }, atMost(1.5)));
      await this.#measurePages(db, memdb);
      await this.#measureNewKeys(db, memdb);
      await this.#measureDeath(db, memdb);
    });
  }

  #add(row: Row): void {
    this.#context.rows.push({ ...row, title: `${this.#load}, ${this.#nodes} nodes: ${row.title}` });
    this.#context.progress(
      `${row.title}: ${row.memdb.median.toFixed(1)} ${row.unit}, ${row.ratio.median.toFixed(2)} ×`,
    );
  }

  #addFigure(title: string, unit: Row['unit'], figure: number, most: number): void {
    this.#add(rowOfFigures(title, unit, 'its target', figure, most, atMost(1)));
  }

  #note(text: string): void {
    this.#context.notes.push(`${this.#load}, ${this.#nodes} nodes: ${text}`);
    this.#context.progress(text);
  }

  #write(db: Client, key: string): Promise<unknown> {
    if (this.#load === 'plain') return db.set(key, VALUE, PATIENT);
    return db.json().update(key, () => JSON.parse(VALUE), PATIENT);
  }

  #withOrders<Result>(keys: number, use: (db: Client, memdb: MemdbPeer) => Promise<Result>): Promise<Result> {
    const profileDirectory = profileFolder(this.#context, `ranges-${this.#load}-${this.#nodes}-${keys}`);
    return withMemdb(
      this.#context.children,
      { durability: 'sync', nodes: this.#nodes, profileDirectory },
      async (memdb) => {
        const db = await connect(memdb.url, { connectTimeoutMs: PATIENT.timeoutMs });
        try {
          await inTurns(keys, (at) => this.#write(db, orderKey(at)));
          return await use(db, memdb);
        } finally {
          await db.close();
        }
      },
    );
  }

  /** The client has its default options. */
  async #measureFirstCalls(db: Client, memdb: MemdbPeer): Promise<void> {
    await inTurns(SMALL_SCOPE_KEYS, (at) => this.#write(db, `tag:${at}`));
    assert.equal(await memdbTotal(memdb, 'range_index_bytes'), 0);
    for (const [prefix, what, secondsMax] of [
      ['tag:', 'a small scope', 2],
      ['order:', 'nearly all keys', 20],
    ] as const) {
      const beganAtMs = performance.now();
      const first = storeOf(db, []).values(prefix, 10);
      const longestGetMs = await longestCallMs(() => db.get('tag:0').then(() => sleep(5)), 1, first);
      assert.equal((await first).length, 10);
      this.#addFigure(`the first call, of ${what}`, 'seconds', (performance.now() - beganAtMs) / 1000, secondsMax);
      this.#note(`the longest get beside the first call of ${what} took ${longestGetMs.toFixed(0)} ms`);
    }
  }

  async #measurePages(db: Client, memdb: MemdbPeer): Promise<void> {
    const ours = storeOf(db, memdb.pids);
    const costs = () =>
      Promise.all(['range_listings_total', 'range_reads_total'].map((name) => memdbTotal(memdb, name)));
    const before = await costs();
    for (let page = 0; page < 100; page++) await pagesOf(ours, this.#keys, 10).call();
    const [listings, reads] = (await costs()).map((total, at) => (total - before[at]) / 100);
    this.#note(`ten rows take ${listings} listings and ${reads} single reads`);
    await this.#withEtcd(async (etcd) => {
      const compare = async (rows: number, callers: number) => {
        const sides = [ours, etcd].map((store) => pagesOf(store, this.#keys, rows));
        const [memdb, peer] = await roundsOf(this.#context, sides, callers);
        return { memdb, peer };
      };
      const cpuMs = (ms: number): Bound => atMost(ms * 1e6, 'figure');
      this.#add(rowOfCpu('CPU for ten rows', 'etcd', await compare(10, 1), cpuMs(1)));
      this.#add(rowOfRounds(`ten rows, ${CALLERS} callers`, 'etcd', await compare(10, CALLERS), atLeast(2)));
      this.#add(rowOfCpu('CPU for 1,000 rows', 'etcd', await compare(1000, 1), cpuMs(10)));
    });
  }

  /** Its reads are linearizable, which is its default. Its keys come in ascending order, which it need not sort. */
  async #withEtcd(use: (etcd: Store) => Promise<void>): Promise<void> {
    const { ports, pids, stop } = await startEtcd(this.#context.children);
    const etcd = new Etcd3({ hosts: ports.map((port) => `127.0.0.1:${port}`) });
    const putOf = (at: number) => ({ request_put: { key: Buffer.from(orderKey(at)), value: Buffer.from(VALUE) } });
    const putsOf = (batch: number) =>
      Array.from({ length: ETCD_PUTS_PER_TRANSACTION }, (_, at) => putOf(batch * ETCD_PUTS_PER_TRANSACTION + at));
    try {
      await inTurns(this.#keys / ETCD_PUTS_PER_TRANSACTION, (batch) => etcd.kv.txn({ success: putsOf(batch) }), 8);
      const values = async (prefix: string, limit: number): Promise<string[]> =>
        Object.values(await etcd.getAll().prefix(prefix).limit(limit).strings());
      await use({ pids, values });
    } finally {
      etcd.close();
      await stop();
    }
  }

  async #measureNewKeys(db: Client, memdb: MemdbPeer): Promise<void> {
    const bytesBefore = await memdbTotal(memdb, 'range_index_bytes');
    let sessions = 0;
    await storeOf(db, []).values('session:', 1);
    const sides = ['session', 'visitor'].map((scope) => ({
      pids: memdb.pids,
      call: (): Promise<unknown> => {
        sessions += Number(scope === 'session');
        return this.#write(db, `${scope}:${randomUUID()}`);
      },
    }));
    const [indexed, peer] = await roundsOf(this.#context, sides, 4 * CALLERS);
    this.#add(rowOfCpu('CPU for a new key in an index', 'in none', { memdb: indexed, peer }, atMost(1.2)));
    const copies = (await db.admin.topology()).replicas * sessions;
    const bytes = (await memdbTotal(memdb, 'range_index_bytes')) - bytesBefore;
    this.#addFigure('the index of a name with a UUID', 'bytes/key', bytes / copies, 64);
  }

  async #measureDeath(db: Client, { pids }: MemdbPeer): Promise<void> {
    const [victim, ...survivors] = pids;
    const deleted = this.#keys * DELETED_SHARE;
    const jobKey = (at: number): string => orderKey(at).replace('order', 'job');
    const queue = storeOf(db, survivors, false);
    await inTurns(deleted + 10, (at) => this.#write(db, jobKey(at)));
    await queue.values('job:', 10);
    const dying = sleep(500).then(() => process.kill(victim, 'SIGKILL') && sleep(3000));
    const longestMs = await longestCallMs(pagesOf(storeOf(db, []), this.#keys, 10).call, 8, dying);
    this.#addFigure('the longest page while a node dies', 'milliseconds', longestMs, 1000);

    const head = { pids: survivors, call: async () => assert.equal((await queue.values('job:', 10)).length, 10) };
    const [fresh] = await roundsOf(this.#context, [head], 1);
    await inTurns(deleted, (at) => db.delete(jobKey(at), PATIENT));
    const beganAtMs = performance.now();
    await head.call();
    this.#note(`the first page behind ${deleted} deletions took ${(performance.now() - beganAtMs).toFixed(0)} ms`);
    const [later] = await roundsOf(this.#context, [head], 1);
    this.#add(rowOfCpu('CPU for the head of that queue', 'a fresh queue', { memdb: later, peer: fresh }, atMost(2)));
  }
}
