import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import type { Client } from '@memdb/client';
import { byteText, decodeResp, formatOf, type RespValue, textBytes } from '@memdb/protocol';
import test, { type ExecutionContext } from 'ava';
import { salvageLogs } from '../../../src/backup/take/salvage-logs.js';
import { commandsFor } from '../../../src/cli/command-table.js';
import { isDatabaseTree } from '../../../src/collections/old-data/database-tree.js';
import { storedDatabaseRoot } from '../../../src/collections/stored-database.js';
import { FORMAT_HIGHEST, FORMAT_OLDEST } from '../../../src/model/cluster-format.js';
import { databaseKeyPrefix } from '../../../src/model/database-prefix.js';
import { rootKeyOf } from '../../../src/model/root-keys.js';
import { BackupStage } from '../../backup/backup-stage.js';
import { runCommand } from '../../harness/simulator/actors/command-line.js';
import { libraryClient } from '../../harness/simulator/actors/connections.js';
import { SimCluster } from '../../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../../harness/simulator/world/sim-world.js';
import { SEED } from '../../harness/support/seed.js';
import { TEST_KEYS } from '../../harness/support/test-keys.js';
import { COUNTERS, describeSpaces, LEDGERS, STRINGS, StoredData, storedReleases } from './stored-data.js';

const SIZES = { partitions: 8, segmentBytes: 2 ** 20, valueBytesMax: 65_536, awaits: true };
const ADMIN = { key: TEST_KEYS.admin, role: 'admin' } as const;
const [MEMBERS, ATOMIC] = [['n1', 'n2', 'n3'], 16];

const shown = (reply: RespValue): unknown =>
  reply instanceof Uint8Array ? byteText(reply) : Array.isArray(reply) ? reply.map(shown) : reply;

/** Checks what the release stored before its backup. */
async function checkContents(t: ExecutionContext, db: Client, { expected }: StoredData): Promise<void> {
  for (const [key, value] of STRINGS) {
    const found = await db.getVersion(key);
    t.deepEqual(
      [found.value, found.expiresAt !== undefined],
      [value, value !== undefined && key.startsWith('expiring')],
      key,
    );
  }
  t.deepEqual([await db.counter('plain').get(), await db.counter('serial').get()], [COUNTERS.plain, COUNTERS.serial]);
  t.deepEqual(await describeSpaces(db), expected.spaces ?? []);
  for (const [database, line, reply] of expected.replies) {
    const words = line.split(' ').map(textBytes);
    const { replies } = await db.relayCommands(database === 0 ? words[1] : databaseKeyPrefix(database), [words], false);
    t.deepEqual(shown(decodeResp(replies[0])), reply, `database ${database}: ${line.slice(0, 40)}`);
  }
}

/** Simulated nodes of this release on the data directories of an earlier one. */
class OldCluster {
  readonly data: StoredData;
  readonly world: SimWorld;
  readonly cluster: SimCluster;
  /** The nodes that offer only an older format. */
  readonly formats: Map<string, number> = new Map();
  readonly #t: ExecutionContext;

  constructor(t: ExecutionContext, release: string, seed = SEED) {
    this.#t = t;
    this.data = new StoredData(t, release);
    this.world = new SimWorld(seed);
    const { nodes, expected } = this.data;
    this.cluster = new SimCluster(this.world, {
      ...SIZES,
      name: 'memdb',
      nodes: nodes.length,
      initialMembers: 3,
      formats: this.formats,
    });
    for (const name of nodes) {
      this.data.copy(name, this.world.createPorts(name).disk);
      this.world.stop(name);
      this.world.jumpWallClock(name, expected.madeAtMs - this.world.clock(name).wallMs());
    }
  }

  formatAt(name: string): number {
    return formatOf(this.cluster.node(name).topology ?? { settings: [] });
  }

  /** The root of the atomic database, as the node stores it. */
  rootAt(name: string) {
    const { store, topology } = this.cluster.node(name);
    const { key, hash } = rootKeyOf(ATOMIC, topology?.hashSeed ?? 0);
    const root = store && storedDatabaseRoot(store, key, hash);
    return typeof root === 'object' ? root.collection : undefined;
  }

  async until(what: string, holds: () => boolean): Promise<void> {
    for (const endMs = this.world.nowMs + 60_000; !holds(); await this.world.play(this.world.nowMs + 20))
      if (this.world.nowMs > endMs)
        throw new Error(`never: ${what}\n${this.cluster.fatalTexts()}${this.cluster.log()}`);
  }

  async serve(names: readonly string[]): Promise<void> {
    await this.until('the nodes serve', () =>
      names.every((name) => this.cluster.node(name).notReadyReason() === undefined),
    );
  }

  /** Waits until the join has ended, the format is the highest, and no tree is left. */
  async finish(): Promise<void> {
    const { names } = this.cluster;
    await this.serve(names);
    await this.until('the migration ends', () =>
      names.every((name) => {
        const root = this.rootAt(name);
        const hasTree = isDatabaseTree(root) || (root?.top === undefined && root?.facts.isConverting === true);
        return (
          !hasTree && this.formatAt(name) === FORMAT_HIGHEST && this.cluster.node(name).topology?.pending === undefined
        );
      }),
    );
    this.#t.deepEqual(this.cluster.members, names);
  }

  async withClient(work: (db: Client) => Promise<void>): Promise<void> {
    const db = libraryClient(this.cluster, this.world.createPorts('app', true), { timeoutMs: 20_000 });
    await this.world.settle(work(db), this.world.nowMs + 600_000);
    this.world.stop('app');
    this.#t.deepEqual(this.cluster.fatalTexts(), []);
  }

  /** A write that was under way at the kill may have taken effect. */
  check(): Promise<void> {
    return this.withClient(async (db) => {
      await checkContents(this.#t, db, this.data);
      for (const [at, key] of LEDGERS.entries()) {
        const value = await db.get(key, { consistency: 'serial' });
        this.#t.true([0, 1].includes(Number(value ?? 0) - this.data.expected.acknowledged[at]), `${key}: ${value}`);
        this.#t.true(await db.cas(key, value, value ?? '0'));
      }
    });
  }
}

async function memdb(cluster: SimCluster, words: string[], file?: string): Promise<{ code: number; text: string }> {
  const { world } = cluster;
  const ports = world.createPorts('terminal', true);
  const connect = async (): Promise<Client> => {
    const client = libraryClient(cluster, ports, ADMIN);
    await client.ready();
    return client;
  };
  const chunks = file === undefined ? [] : await createReadStream(file).toArray();
  const readChunks = async function* (): AsyncGenerator<Uint8Array> {
    yield* chunks;
  };
  const running = runCommand(ports, connect, await commandsFor(words), words, {
    readChunks,
    isFile: () => true,
    nowMs: () => ports.clock.wallMs(),
  });
  const result = await world.settle(running, world.nowMs + 600_000);
  world.stop('terminal');
  return result;
}

for (const release of storedReleases()) {
  const isAmidJoin = !release.endsWith('converting');

  test(`the data directories of ${release} open with a member dead, and their join and conversion end`, async (t) => {
    const old = new OldCluster(t, release);
    const alive = old.cluster.names.filter((name) => name !== 'n2');
    old.cluster.start(alive);
    old.world.runUntil(() => old.cluster.node('n1').topology !== undefined, old.world.nowMs + 5000);
    if (isAmidJoin) t.true(old.cluster.node('n1').topology?.pending !== undefined);
    else t.like(old.rootAt('n1'), { facts: { isConverting: true } });
    await old.serve(['n1', 'n3']);
    await old.check();
    old.cluster.start(['n2']);
    await old.finish();
    await old.check();
  });

  if (!isAmidJoin) continue;
  test(`the backup and the export of ${release} bring back all of its data`, async (t) => {
    const data = new StoredData(t, release);
    const [restored, imported] = [1, 2].map((seed) => new BackupStage(seed, SIZES));
    data.copy('backup', restored.ports.disk);
    t.deepEqual((await restored.restore({ target: restored.directory })).shortfalls, []);
    await restored.settle(checkContents(t, restored.db, data));
    // The first release had no export.
    if (release === '0.1.0-a300b12') return;
    t.like(await memdb(imported.cluster, ['import', 'export.jsonl'], join(data.directory, 'export.jsonl')), {
      code: 0,
    });
    await imported.settle(checkContents(t, imported.db, data));
  });
}

for (const release of ['0.3.0', '0.4.0', '0.7.0'])
  test(`power cuts amid the migration from ${release} lose nothing`, async (t) => {
    const old = new OldCluster(t, release);
    const { cluster, world } = old;
    const moments: Record<string, () => boolean> = {
      'a node has accepted the new format': () => MEMBERS.some((name) => cluster.node(name).epochs?.hasUndecidedValue),
      'a node has entered it': () => MEMBERS.some((name) => old.formatAt(name) >= FORMAT_OLDEST),
      'a node has buckets': () => MEMBERS.some((name) => old.rootAt(name) && !isDatabaseTree(old.rootAt(name))),
    };
    for (const [what, holds] of Object.entries(moments)) {
      cluster.start();
      t.true(world.runUntil(holds, world.nowMs + 60_000), what);
      for (const name of cluster.names) cluster.crash(name, { powerLoss: true });
    }
    cluster.start();
    await old.finish();
    await old.check();
  });

test('a node that meets an older release waits, says why, and logs no epoch and no key', async (t) => {
  const old = new OldCluster(t, '0.7.0');
  const { cluster, world } = old;
  old.formats.set('n3', 7);
  cluster.start(['n3']);
  cluster.start(['n1', 'n2']);
  const stateOf = (name: string) => [
    cluster.node(name).topology?.epoch,
    cluster.node(name).store?.partitionVersions.rootDigestOf(0),
  ];
  await world.play(world.nowMs + 2000);
  const before = MEMBERS.map(stateOf);
  await world.play(world.nowMs + 30_000);
  t.regex(`${cluster.node('n1').notReadyReason()}`, /has format 7.*Stop node 3 .* or start the earlier one here again/);
  t.deepEqual([MEMBERS.map(stateOf), MEMBERS.map((name) => old.formatAt(name))], [before, [7, 7, 7]]);
  t.regex((await memdb(cluster, ['nodes'])).text, /format 7/);
  t.deepEqual(cluster.fatalTexts(), []);
  cluster.crash('n3');
  old.formats.clear();
  cluster.start(['n3', 'n4']);
  await old.finish();
  await old.check();
});

for (const release of ['0.1.0', '0.4.0', '0.7.0']) {
  test(`the last node of ${release} is promoted, and then serves all of its data`, async (t) => {
    const old = new OldCluster(t, release);
    old.cluster.start(['n1']);
    await old.world.play(old.world.nowMs + 5000);
    t.regex(`${old.cluster.node('n1').notReadyReason()}`, /rises once a majority runs this release/);
    t.like(await memdb(old.cluster, ['promote', '--yes']), { code: 0 });
    await old.serve(['n1']);
    await old.withClient((db) => checkContents(t, db, old.data));
  });

  test(`the last data directory of ${release} is salvaged`, async (t) => {
    const data = new StoredData(t, release);
    const stage = new BackupStage(1, SIZES);
    const { disk } = stage.world.createPorts('left');
    data.copy('n1', disk);
    const options = { disk: stage.ports.disk, directory: 'saved', nowMs: 0, onProgress: () => {} };
    t.deepEqual(salvageLogs({ ...options, sources: [{ directory: 'n1', disk }] }).damage, []);
    await stage.restore({ target: stage.directory });
    await stage.settle(checkContents(t, stage.db, data));
  });
}

test('an atomic database that is still a tree is read while no disk has room for its conversion', async (t) => {
  const old = new OldCluster(t, '0.4.0');
  const { cluster } = old;
  cluster.start(MEMBERS);
  old.world.runUntil(() => MEMBERS.every((name) => old.formatAt(name) === FORMAT_OLDEST), old.world.nowMs + 5000);
  for (const name of MEMBERS) Object.assign(cluster.node(name).store ?? {}, { admission: () => 'disk-full' });
  await old.serve(MEMBERS);
  await old.withClient((db) => checkContents(t, db, old.data));
  t.true(isDatabaseTree(old.rootAt('n1')));
});
