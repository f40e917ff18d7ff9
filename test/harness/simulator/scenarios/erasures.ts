import type { Client } from '@memdb/client';
import { beginCompaction, finishCompaction, type NodeErasure, sendCommands } from '@memdb/client/tools';
import { databaseKeyPrefix } from '@memdb/protocol';
import { LiveDatabases } from '../../../../src/backup/contents/live-databases.js';
import { Spool } from '../../../../src/backup/spool.js';
import type { Store } from '../../../../src/storage/store.js';
import { memoryScratchFile } from '../../support/memory-store.js';
import { operatorOptions, tried } from '../actors/client/application-access.js';
import { libraryClient } from '../actors/connections.js';
import { handOverAtRandom } from '../actors/operator.js';
import { injectFaults } from '../faults/inject-faults.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import { ClientRun } from './client-run.js';

const [DATABASE, ACCOUNTS, KEPT_KEYS, TIMEOUT_MS] = [16, 200, 300, 5000];
const SECRET = 'secret-of-';
const KINDS = [
  'deleted',
  'overwritten',
  'expired',
  'purged',
  'serial',
  'atomic',
  'atomic-expired',
  'field',
  'popped',
  'patched',
  'member',
];
const padded = (text: string): string => text.padEnd(400, '.');

/**
 * Values go in every way, and an erasure runs, beside transfers and exports and perhaps faults. If it names no node, or only a dead
 * one, the other nodes' files and logs have none of those values. Nothing else is lost, and nothing returns after a power cut.
 */
export function simulateErasures(options: SimulateOptions): Promise<RunReport> {
  return new Run(options.seed).play(options, 'erasures', 1);
}

class Run extends ClientRun {
  readonly #isScheduled = this.random.chance(0.25);
  readonly #cluster: SimCluster;
  readonly #db: Client;
  #isTrading = true;
  #exports = 0;

  constructor(seed: number) {
    super(seed, 'erasures');
    const storageOf = () => ({ compactEveryMs: this.#isScheduled ? 450_000 : 0 });
    const sizes = { nodes: 3, partitions: 4, segmentBytes: 128 * 1024, valueBytesMax: 32 * 1024 };
    this.#cluster = new SimCluster(this.world, { ...sizes, storageOf, awaits: true });
    this.#cluster.start();
    this.#cluster.awaitReady();
    this.#db = libraryClient(this.#cluster, this.world.createPorts('client'), { timeoutMs: TIMEOUT_MS });
  }

  protected override settle<Result>(promise: Promise<Result>): Promise<Result> {
    return this.world.settle(promise, this.world.nowMs + 3_600_000);
  }

  protected async prepare(): Promise<void> {
    await this.settle(this.#plant());
    if (this.#found(this.#cluster.names).length === 0) this.fail('no file has a value that could be erased');
  }

  /** Each secret lies among values that stay, so that ordinary compaction and cleaning leave it. */
  async #plant(): Promise<void> {
    const db = this.#db;
    const secret = (kind: string): string => padded(SECRET + kind);
    // The files of these are recycled.
    for (let round = 0; round < 3; round++)
      await db.setMany(
        Array.from({ length: 300 }, (_, at) => [`churn${at}`, round < 2 ? secret('overwritten') : padded('')]),
      );
    await db.setMany(['deleted', 'overwritten'].map((key) => [key, secret(key)]));
    await db.set('purged', secret('purged'), { ttlMs: 100 });
    await db.cas('serial', undefined, secret('serial'));
    await db.setMany(Array.from({ length: KEPT_KEYS }, (_, at) => [`kept${at}`, padded(`${at}`)]));
    const accounts = Array.from({ length: ACCOUNTS }, (_, at) => [`credit${at}`, '100', `note${at}`, padded('')]);
    for (let at = 0; at < ACCOUNTS; at += 50) await this.#atomic(['mset', ...accounts.slice(at, at + 50).flat()]);
    await this.#atomic(['set', 'gone', secret('atomic')], ['set', 'brief', secret('atomic-expired'), 'px', 3000]);
    await sendCommands(db, 'hash', [['hset', 'hash', 'gone', secret('field'), 'stays', 'v']], true);
    await sendCommands(db, 'list', [['rpush', 'list', `${SECRET}popped`, 'stays']], true);
    await this.#atomic(['set', 'long', `${SECRET}patched`.padEnd(2000, '.')]);
    // With equal scores, nearly all of a member's name separates two leaves.
    const members = (name: string): string[] => Array.from({ length: 100 }, (_, at) => `${name}${100 + at}`);
    const scored = ['a', `${SECRET}member`, 'z'].flatMap(members).flatMap((member) => [0, member]);
    await sendCommands(db, 'ranks', [['zadd', 'ranks', ...scored]], true);
    await this.#sleep(this.random.pick([3000, 100_000]));
    await this.#atomic(['setrange', 'long', 0, '.'.repeat(20)]);
    await sendCommands(db, 'ranks', [['zrem', 'ranks', ...members(`${SECRET}member`)]], true);
    await db.set('expired', secret('expired'), { ttlMs: 100 });
    await Promise.all([db.delete('deleted'), db.set('overwritten', 'new'), db.set('serial', 'new')]);
    await this.#atomic(['del', 'gone']);
    await sendCommands(db, 'hash', [['hdel', 'hash', 'gone']], true);
    await sendCommands(db, 'list', [['lpop', 'list']], true);
    await this.#sleep(200);
  }

  protected async incident(): Promise<void> {
    const cluster = this.#cluster;
    const trouble = this.#isScheduled
      ? 'schedule'
      : this.random.pick(['none', 'none', 'dead-node', 'faults', 'hand-overs']);
    this.begin(trouble);
    if (trouble === 'dead-node') cluster.crash('n3');
    if (trouble === 'hand-overs')
      handOverAtRandom(cluster, { note: (_, text) => this.note(text()) }, this.world.nowMs + 200_000);
    const trading = this.#trade();
    if (trouble === 'schedule') await this.#awaitSchedule();
    else await this.#compact(trouble);
    this.#isTrading = false;
    await this.settle(trading);
    if (this.#exports === 0) this.fail('no export has succeeded');
    await this.pass(trouble === 'faults' ? 30_000 : 1000);
    for (const name of cluster.names) if (this.world.isRunning(name)) cluster.crash(name, { powerLoss: true });
    cluster.start();
    cluster.awaitReady();
    await this.settle(this.#readBack());
    for (const text of cluster.fatalTexts()) this.fail(text);
  }

  async #compact(trouble: string): Promise<void> {
    const { world } = this;
    const options = operatorOptions(this.#cluster, world.createPorts('operator'), TIMEOUT_MS);
    let hasFaults = trouble !== 'faults';
    const faultyPhase = this.random.pick(['releasing', 'rewriting']);
    const onProgress = (nodes: readonly NodeErasure[]): void => {
      if (hasFaults || !nodes.some(({ phase }) => phase === faultyPhase)) return;
      hasFaults = true;
      this.note(`${injectFaults(this.#cluster, 3, world.nowMs + 4000, 150)}`);
    };
    const begun = await this.settle(options.client.ready().then(() => beginCompaction(options)));
    const nodes = await this.settle(finishCompaction(begun, { ...options, onProgress }));
    const named = nodes.filter(({ phase }) => phase !== 'done').map(({ node }) => this.#cluster.nameOf(node));
    if (trouble === 'faults' && named.length > 0) return this.begin('named-nodes');
    if (`${named}` !== (trouble === 'dead-node' ? 'n3' : '')) this.fail(`it ends with ${JSON.stringify(nodes)}`);
    this.#requireErased(this.#cluster.names.filter((name) => !named.includes(name)));
  }

  /** No two nodes rewrite at once. */
  async #awaitSchedule(): Promise<void> {
    const cluster = this.#cluster;
    const beganMs = cluster.ports('n1').clock.wallMs();
    const reports = () => cluster.names.map((name) => cluster.node(name).replication?.erasure.onRequest(0));
    const isDone = (): boolean => {
      if (reports().filter((one) => one?.phase === 'rewriting').length > 1) this.fail('two nodes rewrite at once');
      return reports().every((one) => (one?.erasedUpToMs ?? 0) >= beganMs);
    };
    for (const endMs = this.world.nowMs + 800_000; !isDone(); await this.pass(100))
      if (this.world.nowMs > endMs) throw new Error(`the schedule ends with ${JSON.stringify(reports())}`);
    this.#requireErased(cluster.names);
  }

  #requireErased(names: readonly string[]): void {
    for (const place of this.#found(names)) this.fail(`after an erasure, ${place}`);
  }

  /** Searches the files, and the log in memory, which a backup copies. */
  #found(names: readonly string[]): string[] {
    return names.flatMap((name) => {
      const image = this.world.disk(name);
      const snapshot = (this.#cluster.node(name).store as Store | undefined)?.snapshot();
      const places = [
        ...image.paths().map((path) => [path, image.file(path)?.content()] as const),
        ...(snapshot?.segments ?? []).map(
          ({ segment, bytes }) => ['its log', segment.bytes.subarray(0, bytes)] as const,
        ),
      ];
      snapshot?.release();
      return places.flatMap(([place, bytes]) => {
        const content = Buffer.from(bytes ?? []);
        return content.includes(SECRET)
          ? `${name} has in ${place}: ${KINDS.filter((kind) => content.includes(SECRET + kind))}`
          : [];
      });
    });
  }

  /** Moves credit, and now and then copies the database as an export does. */
  async #trade(): Promise<void> {
    const account = (): string => `credit${this.random.below(ACCOUNTS)}`;
    const transfer = () => tried(this.#atomic(['decrby', account(), 7], ['incrby', account(), 7]));
    const reading = { client: this.#db, timeoutMs: TIMEOUT_MS, nowMs: () => 0 };
    for (let round = 0; this.#isTrading; round++) {
      const copy =
        round % 20 === 0 &&
        tried(new LiveDatabases({ ...reading, spool: new Spool(memoryScratchFile) }, 'credit').copy(DATABASE));
      await Promise.all([transfer(), tried(this.#db.set(`churn${round % 300}`, padded(`${round}`)))]);
      const entries = await copy;
      if (typeof entries === 'function') {
        const credits = [...entries()].map((entry) => Number(entry.kind === 'key' && `${Buffer.from(entry.value)}`));
        const total = credits.reduce((sum, credit) => sum + credit, 0);
        if (total !== 100 * ACCOUNTS) this.fail(`an export has a total of ${total} in ${credits.length} accounts`);
        this.#exports++;
      }
      await this.#sleep(this.#isScheduled ? 2000 : 300);
    }
  }

  async #readBack(): Promise<void> {
    const db = libraryClient(this.#cluster, this.world.createPorts('judge'), { timeoutMs: 30_000 });
    const gone = ['deleted', 'expired', 'purged'].map((key) => [key, undefined]);
    const kept = Array.from({ length: KEPT_KEYS }, (_, at) => [`kept${at}`, padded(`${at}`)]);
    for (const [key = '', value] of [...gone, ['overwritten', 'new'], ['serial', 'new'], ...kept])
      if ((await db.get(key)) !== value) this.fail(`${key} has changed`);
    const [size, bits] = await sendCommands(db, databaseKeyPrefix(DATABASE), [['dbsize'], ['bitcount', 'long']], false);
    if (size !== 2 * ACCOUNTS + 1) this.fail(`the atomic database has ${size} keys`);
    if (bits !== 4 * 2000) this.fail('the long string has changed');
  }

  #atomic(...commands: (string | number)[][]) {
    return sendCommands(this.#db, databaseKeyPrefix(DATABASE), commands, true);
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.world.at(this.world.nowMs + ms, resolve));
  }
}
