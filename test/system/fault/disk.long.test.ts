import { existsSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import test from 'ava';
import { cyclesOf } from './fault-cycles.js';
import { Ledger } from './ledger.js';
import { Load } from './load.js';
import { stopAndVerify, underLoad } from './loaded.js';
import { can, processState } from './machine.js';
import { readBack } from './read-back.js';
import { RealCluster } from './real-cluster.js';
import { Ext4Image, MemoryDisk } from './test-disk.js';

// One node alone: every acknowledged write depends on this one disk.

test.serial('on a full disk writes are refused, reads continue, and writing resumes by itself', async (t) => {
  if (!can(t, 'tmpfs')) return;
  const disk = new MemoryDisk(t, 24);
  const cluster = await RealCluster.start(t, { nodes: 1, place: () => ({ dataDir: `${disk.directory}/data` }) });
  const client = await cluster.connect({ timeoutMs: 500 });
  const ledger = new Ledger();
  for (let round = 0; round < 2; round++) {
    const load = new Load(t, client, ledger, { valueBytes: 4_000 });
    await load.more('acknowledged', 100);
    t.true(disk.fill() > 0);
    await load.more('not-applied', 50);
    t.true((ledger.codes.get('storage-full') ?? 0) > 0, ledger.summary());
    const { reads } = load;
    await load.stop();
    t.true(reads > 0);
    t.deepEqual(load.broken, []);
    t.deepEqual(await readBack(client, ledger), [], 'while the disk is full');
    t.is((await cluster.node(0).program.logged('disk-full', round)).level, 'warn');

    disk.free();
    const again = new Load(t, client, ledger);
    await again.more('acknowledged', 100);
    await again.stop();
    await cluster.node(0).program.logged('disk-space-back', round);
    t.deepEqual(await readBack(client, ledger), []);
  }
  await cluster.node(0).kill();
  await cluster.node(0).start();
  t.deepEqual(await readBack(client, ledger), []);
  t.log(ledger.summary());
});

test.serial('a node restarts on a full disk, serves reads, and resumes writes once space frees', async (t) => {
  if (!can(t, 'tmpfs')) return;
  const disk = new MemoryDisk(t, 32);
  const cluster = await RealCluster.start(t, { nodes: 1, place: () => ({ dataDir: `${disk.directory}/data` }) });
  const client = await cluster.connect({ timeoutMs: 500 });
  const ledger = new Ledger();
  while (!existsSync(`${disk.directory}/data/RESERVE`)) await pause(50);
  for (const end of ['SIGTERM', 'SIGKILL', 'SIGKILL'] as const) {
    disk.fill();
    const load = new Load(t, client, ledger, { valueBytes: 4_000 });
    await load.more('not-applied', 50);
    await load.stop();
    cluster.node(0).program.signal(end);
    await cluster.node(0).program.ended;
    disk.fill();
    await cluster.node(0).start();
    t.deepEqual(await readBack(client, ledger), [], `after ${end}`);
  }
  disk.free();
  const again = new Load(t, client, ledger);
  await again.more('acknowledged', 100);
  await again.stop();
  t.deepEqual(await readBack(client, ledger), []);
});

test.serial('a cluster tolerates a node with a full disk, which catches up when there is space', async (t) => {
  if (!can(t, 'tmpfs')) return;
  const disk = new MemoryDisk(t, 24);
  const place = (index: number): object => (index === 0 ? { dataDir: `${disk.directory}/data` } : {});
  const cluster = await RealCluster.start(t, { nodes: 3, place });
  const loaded = await underLoad(t, cluster, { valueBytes: 4_000 });
  const { load } = loaded;
  t.true(disk.fill() > 0);
  await cluster.node(0).program.logged('disk-full');
  await load.more('acknowledged', 500);
  disk.free();
  await cluster.node(0).program.logged('disk-space-back');
  await stopAndVerify(t, loaded);
});

test.serial('a failed sync ends the process, and after a restart everything acknowledged is there', async (t) => {
  if (!can(t, 'tmpfs', 'loop')) return;
  const memory = new MemoryDisk(t, 64);
  const disk = new Ext4Image(t, memory, { mebibytes: 128, journal: false });
  const cluster = await RealCluster.start(t, { nodes: 1, place: () => ({ dataDir: `${disk.directory}/data` }) });
  const client = await cluster.connect({ timeoutMs: 500 });
  const ledger = new Ledger();
  for (let cycle = 0; cycle < cyclesOf(3); cycle++) {
    const load = new Load(t, client, ledger, { valueBytes: 2_000 });
    await load.more('acknowledged', 200);
    // The backing store is now full: the next write to a block that held zeros fails at its sync,
    // and the one after that would succeed.
    const { program } = cluster.node(0);
    program.signal('SIGSTOP');
    t.is(processState(program.pid), 'T');
    disk.punchZeros();
    memory.fill();
    program.signal('SIGCONT');
    // How soon it ends is asserted on virtual time: test/storage/log-writer.failed-syncs.sim.long.test.ts.
    const { code, stderr } = await program.ended;
    t.is(code, 70);
    const fatal = JSON.parse(stderr.split('\n').find((line) => line.includes('"event":"fatal"')) ?? '{}');
    t.regex(String(fatal.message), /sync|write|EIO/);
    t.log(String(fatal.message));
    const acknowledged = ledger.count('acknowledged');
    await load.more('not-applied', 1);
    t.is(ledger.count('acknowledged'), acknowledged, 'nothing is acknowledged after the end');
    await load.stop();
    memory.free();

    // The page cache still shows what the device never got.
    await cluster.node(0).start();
    t.deepEqual(await readBack(client, ledger), [], 'as the page cache shows it');
    await cluster.node(0).kill();
    disk.unmount();
    disk.mount();
    await cluster.node(0).start();
    t.deepEqual(load.broken, []);
    t.deepEqual(await readBack(client, ledger), [], 'as the device holds it');
  }
  t.log(ledger.summary());
});
