import test from 'ava';
import { running } from './simulated-cli.js';

test('memdb status says how much more fits, and follows a reloaded limit', async (t) => {
  const storage = { memoryBytesMax: 0 };
  const { memdb, cluster } = running({ nodes: 3, partitions: 4, storageOf: () => storage }, false);
  t.notRegex((await memdb('status')).text, /^memory/m);
  storage.memoryBytesMax = 3200 * 2 ** 20;
  for (const name of cluster.names) cluster.reload(name);
  t.regex((await memdb('status')).text, /^memory +about 2\.08 GiB more fits .* or 2\.50? GiB of plain keys$/m);
});
