import test from 'ava';
import { running } from './simulated-cli.js';

test('memdb status says how much more fits, and follows a reloaded limit', async (t) => {
  const storage = { memoryBytesMax: 0 };
  const { memdb, cluster } = running({ nodes: 3, partitions: 4, storageOf: () => storage }, false);
  t.notRegex((await memdb('status')).text, /^memory/m);
  storage.memoryBytesMax = 3200 * 2 ** 20;
  for (const name of cluster.names) cluster.reload(name);
  t.regex((await memdb('status')).text, /^memory +about 2\.08 GiB more fits .* or 2\.50? GiB of keys outside them$/m);
});

test('memdb status shows the encryption key of each node, and warns while they differ', async (t) => {
  t.notRegex((await running({ nodes: 3, partitions: 4 }, false).memdb('status')).text, /encrypt/);
  const { memdb, world, cluster } = running({ nodes: 3, partitions: 4, encryption: true }, false);
  const { encryption, warnings } = JSON.parse((await memdb('status', '--json')).text);
  const { text } = await memdb('status');
  const ids = cluster.names.map((name) => /\.seg\.(\w+)-/.exec(world.disk(name).paths().join())?.[1] ?? null);
  t.true(new Set(ids).size > 1);
  for (const [at, key] of ids.entries()) {
    const node = cluster.node(cluster.names[at]).number;
    t.deepEqual(encryption[node - 1], { node, key });
    t.regex(
      text,
      new RegExp(`^disk +${key === null ? 'not encrypted' : `encrypted with key ${key}`} on node .*${node}`, 'm'),
    );
  }
  t.regex(warnings.join(), /^the encryption keys differ \(.*key \w{8} on node/);
});
