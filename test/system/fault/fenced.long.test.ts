import { readFileSync } from 'node:fs';
import test from 'ava';
import { runMemDb } from '../e2e/memdb-process.js';
import { RealCluster } from './real-cluster.js';

const UNIT = readFileSync(new URL('../../../../etc/memdb/memdb.service', import.meta.url), 'utf8');

for (const processes of ['1', '2'])
  test(`a fenced server of ${processes} processes ends at each start with the code that stops systemd`, async (t) => {
    const place = (index: number) => ({ environment: { MEMDB_NODE_PROCESSES: index === 1 ? processes : '1' } });
    const cluster = await RealCluster.start(t, { nodes: 2, place });
    const memdb = (...words: string[]) => runMemDb(t, [...words, '--url', cluster.url('admin')], { directory: '/' });
    await cluster.node(1).kill();
    t.like(await memdb('promote', '--yes', '--accept-empty'), { code: 0 });
    for (let start = 0; start < 2; start++) {
      const { code, stderr } = await cluster.node(1).launch().ended;
      t.regex(UNIT, new RegExp(`^RestartPreventExitStatus=${code}$`, 'm'), stderr);
    }
  });
