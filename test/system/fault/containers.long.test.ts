import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { freePorts } from '../e2e/free-ports.js';
import { runMemDb, temporaryDirectory } from '../e2e/memdb-process.js';
import { can } from './machine.js';
import { RealCluster } from './real-cluster.js';

/** As a container does: the node is process 1, and sees no other. */
const CONTAINER = ['unshare', '--pid', '--fork', '--kill-child', '--mount-proc'];

test.serial(
  'a second container on a data directory is refused without touching it, but starts once the first has crashed',
  async (t) => {
    if (!can(t, 'containers')) return;
    const dataDir = join(temporaryDirectory(t), 'data');
    const cluster = await RealCluster.start(t, { nodes: 1, place: () => ({ dataDir, through: CONTAINER }) });
    const client = await cluster.connect({ timeoutMs: 60_000 });
    const node = cluster.node(0);
    const startsOf = (): string => readFileSync(join(dataDir, 'identity.json'), 'utf8');
    const starts = startsOf();

    const listen = `127.0.0.1:${await freePorts(t, 1)}`;
    const words = ['server', '--config', node.configFile, '--listen', listen];
    const second = await runMemDb(t, words, { directory: '/', through: CONTAINER });
    t.is(second.code, 1);
    t.regex(second.stderr, /data directory .* is in use by process 1 of the container or machine/);
    t.is(startsOf(), starts);

    await client.set('key', 'written after that');
    await node.kill();
    await node.start();
    t.not(startsOf(), starts);
    t.is(await client.get('key'), 'written after that');
  },
);
