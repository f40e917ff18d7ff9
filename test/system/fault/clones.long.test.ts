import { cpSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { freePorts } from '../e2e/free-ports.js';
import { type Program, startMemDb, temporaryDirectory } from '../e2e/memdb-process.js';
import { RealCluster } from './real-cluster.js';

/** Starts one more process with the configuration of a node, on another directory and port. */
async function another(t: ExecutionContext, cluster: RealCluster, index: number, dataDir: string): Promise<Program> {
  const { configFile } = cluster.node(index);
  const address = `127.0.0.1:${await freePorts(t, 1)}`;
  const words = ['server', '--config', configFile, '--data', dataDir, '--listen', address, '--set', 'redis.listen=off'];
  return startMemDb(t, words, { directory: '/' });
}

test('a clone of a running node exits with advice and does not disturb the cluster', async (t) => {
  const cluster = await RealCluster.start(t, { nodes: 3 });
  const client = await cluster.connect({ timeoutMs: 60_000 });
  for (let index = 0; index < 50; index++) await client.set(`key ${index}`, 'v', { consistency: 'all' });
  const original = join(dirname(cluster.node(0).configFile), 'data');
  const copy = join(temporaryDirectory(t), 'copy');
  cpSync(original, copy, { recursive: true, filter: (name) => !basename(name).startsWith('LOCK') });
  const ended = await (await another(t, cluster, 0, copy)).ended;
  t.is(ended.code, 1, ended.stderr);
  // Either may be detected first: that the original is alive, or that the clone lacks its latest records.
  t.regex(
    ended.stderr,
    /"event":"refused".*([Aa]nother process|restored from a copy).*[Ss]top .*empty (the )?data directory/,
  );
  t.false(ended.stderr.includes('"event":"serving"'));
  for (const program of cluster.programs) {
    t.true(program.running);
    t.false(program.stderr.includes('"level":"error"'), program.stderr);
  }
  for (let index = 0; index < 50; index++) await client.set(`key ${index}`, 'w', { consistency: 'all' });
});

test('a node whose seeds belong to another cluster reports it, and keeps serving its own cluster', async (t) => {
  const [one, other] = await Promise.all([RealCluster.start(t, { nodes: 1 }), RealCluster.start(t, { nodes: 1 })]);
  const [ours, theirs] = [one.node(0), other.node(0)];
  await ours.kill();
  const [seed] = other.addresses;
  // It uses the other cluster's keys too; only its data is from this cluster.
  const program = startMemDb(
    t,
    ['server', '--config', theirs.configFile, '--data', join(dirname(ours.configFile), 'data')].concat([
      '--listen',
      one.addresses[0] ?? '',
      '--seeds',
      seed ?? '',
      '--set',
      'redis.listen=off',
    ]),
    { directory: '/' },
  );
  const line = await program.logged('peer-handshake-failed');
  t.is(line.code, 'wrong-cluster');
  t.regex(String(line.message), /belongs to cluster .* expected is .* Check the seeds|Not this cluster/);
  await program.logged('serving');
  t.true(theirs.program.running);
  t.false(theirs.program.stderr.includes('"level":"error"'));
});
