import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { RealCluster } from '../fault/real-cluster.js';
import { Program, temporaryDirectory } from './memdb-process.js';

const NEVER_DRAINS = `
(await import(${JSON.stringify(import.meta.resolve('../../../src/node/node.js'))})).Node.prototype.drain = () => {};
await import(${JSON.stringify(import.meta.resolve('../../../src/main.js'))});`;

test('a node that cannot finish its work still ends after SIGTERM, and says so', async (t) => {
  const node = (await RealCluster.start(t, { nodes: 1 })).node(0);
  await node.kill();
  const directory = temporaryDirectory(t);
  writeFileSync(join(directory, 'stuck.mjs'), NEVER_DRAINS);
  const stuck = new Program(t, 'stuck.mjs', ['server', '--config', node.configFile], { directory });
  await stuck.logged('serving');
  stuck.signal('SIGTERM');
  await stuck.logged('stop-stuck');
  t.is((await stuck.ended).code, 1);
});
