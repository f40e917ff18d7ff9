import test from 'ava';
import { formatClusterFile, parseClusterFile } from '../../src/cli/cluster/cluster-file.js';
import {
  nodeConfigText,
  nodeEnvironment,
  planFromClusterFile,
  planNodes,
  redisUrlFor,
  urlFor,
} from '../../src/cli/dev/dev-plan.js';
import { clusterReadyMessage, commandName, noRedisPortMessage } from '../../src/cli/dev/dev-text.js';
import { KeyRing } from '../../src/config/key-ring.js';
import { loadConfig } from '../../src/config/load-config.js';
import type { CliIo } from '../../src/terminal/cli-io.js';

const directory = '/srv/dev';

test('dev node i listens on the base port + i − 1, has its HTTP port 100 higher, and has its own directory', (t) => {
  const plans = planNodes({ nodes: 3, port: 10_000, directory });
  t.deepEqual(
    plans.map((plan) => [plan.name, plan.address.port, plan.http.port, plan.dataDir]),
    [
      ['node1', 10_000, 10_100, '/srv/dev/node1'],
      ['node2', 10_001, 10_101, '/srv/dev/node2'],
      ['node3', 10_002, 10_102, '/srv/dev/node3'],
    ],
  );
  t.throws(() => planNodes({ nodes: 3, port: 65_500, directory }), { message: /is too high/ });
});

test("a node's Redis port is 200 above its data port, if that port exists", (t) => {
  const plans = planNodes({ nodes: 3, port: 65_334, directory });
  t.deepEqual(
    plans.map(({ redis }) => redis?.port),
    [65_534, 65_535, undefined],
  );
  const keys = new KeyRing([{ id: 'app', role: 'client', secret: new Uint8Array(32) }]);
  t.regex(redisUrlFor(keys, plans) ?? '', /^redis:\/\/app:[\w-]{43}@127\.0\.0\.1:65534$/);
  t.is(redisUrlFor(keys, plans.slice(2)), null);
  t.deepEqual(plans.slice(2).map(noRedisPortMessage), [
    'memdb: clients of Redis cannot connect to node3: there is no port 65536',
  ]);
});

test('dev node configurations are valid, bootstrap together, and give each node its own host', (t) => {
  const plans = planNodes({ nodes: 5, port: 20_000, directory });
  for (const plan of plans) {
    const file = { name: plan.configFile, text: nodeConfigText(plan, plans, directory) };
    const { config } = loadConfig({ file, machine: { hostName: 'shared' } });
    t.is(config.cluster.founders, 5);
    t.deepEqual(
      config.cluster.seeds,
      plans.map((each) => each.address),
    );
    t.is(config.node.host, plan.name);
    t.is(config.node.dataDir, plan.dataDir);
    t.is(config.auth.keysFile, '/srv/dev/keys.toml');
  }
});

test('environment variables can change the storage and log settings of dev nodes, but not their ports', (t) => {
  const environment = {
    MEMDB_STORAGE_DURABILITY: 'interval',
    MEMDB_NODE_LISTEN: 'x:1',
    MEMDB_CLUSTER_SEEDS: '',
    PATH: '/bin',
  };
  const GLIBC_TUNABLES = 'glibc.malloc.hugetlb=1:glibc.malloc.mmap_threshold=262144';
  t.deepEqual(nodeEnvironment(environment), { MEMDB_STORAGE_DURABILITY: 'interval', PATH: '/bin', GLIBC_TUNABLES });
});

test('dev nodes enable huge pages, unless the environment overrides the setting', (t) => {
  t.is(nodeEnvironment({}).GLIBC_TUNABLES, 'glibc.malloc.hugetlb=1:glibc.malloc.mmap_threshold=262144');
  t.is(nodeEnvironment({ GLIBC_TUNABLES: '' }).GLIBC_TUNABLES, '');
});

test('the URL of a dev cluster lists every node and uses the first key of the requested role', (t) => {
  const keys = new KeyRing([{ id: 'app', role: 'client', secret: new Uint8Array(32) }]);
  const plans = planNodes({ nodes: 2, port: 10_000, directory });
  t.is(urlFor('client', keys, plans), `memdb://app:${'A'.repeat(43)}@127.0.0.1:10000,127.0.0.1:10001`);
  t.throws(() => urlFor('admin', keys, plans), { message: /no key of role "admin"/ });
});

test("the cluster file round-trips, restores a node's plan, and rejects other JSON", (t) => {
  const [plan] = planNodes({ nodes: 1, port: 10_000, directory });
  const entry = {
    id: 'uuid',
    number: 1,
    address: '127.0.0.1:10000',
    http: '127.0.0.1:10100',
    pid: null,
    dataDir: '/srv/dev/node1',
  };
  const cluster = {
    clientUrl: 'memdb://c',
    adminUrl: 'memdb://a',
    redisUrl: 'redis://r',
    manager: null,
    http: { url: 'http://m', token: 't' },
    nodes: [entry],
  };
  t.deepEqual(parseClusterFile(formatClusterFile(cluster)), cluster);
  const { redisUrl, ...older } = cluster;
  t.deepEqual(parseClusterFile(JSON.stringify(older)), { ...cluster, redisUrl: null }, `without ${redisUrl}`);
  t.deepEqual(planFromClusterFile(1, entry), plan);
  for (const text of ['', '{', '[]', 'null', '{"clientUrl":"x"}', '{"clientUrl":"x","adminUrl":"y","nodes":[{}]}']) {
    t.is(parseClusterFile(text), undefined, text);
  }
});

test('the commands that memdb dev suggests name only nodes that are still members', (t) => {
  const nodes = [1, 2, 3, 4].map((place) => ({
    ...{ id: place === 3 ? '' : `id-${place}`, number: place === 3 ? 0 : place * 10, pid: place === 3 ? null : 100 },
    ...{ address: `h:${place}`, http: `h:10${place}`, dataDir: '' },
  }));
  const cluster = {
    clientUrl: 'memdb://app:S@h:1',
    adminUrl: 'memdb://ops:S@h:1',
    redisUrl: 'redis://r',
    manager: null,
  };
  const text = clusterReadyMessage({ ...cluster, nodes }, '.memdb', 'npx --no-install memdb');
  t.regex(text, /npx --no-install memdb app create shop/);
  t.regex(text, /^MemDB serves: 3 nodes, data in \.memdb\n/);
  t.notRegex(text, /node3|null/);
  t.regex(text, /npx --no-install memdb kill 40\n {2}npx --no-install memdb dev start 4\n/);
  t.regex(
    clusterReadyMessage({ ...cluster, nodes: nodes.slice(0, 1) }, '.memdb', 'npx --no-install memdb'),
    /^MemDB serves: 1 node,/,
  );
});

test('suggested commands use npx only if it would run this program, not a registry package', (t) => {
  const name = (environment: object, folder: string): string =>
    commandName({ environment, isDirectory: (path: string) => path === folder } as unknown as CliIo);
  t.is(name({ npm_execpath: 'npm-cli.js' }, ''), 'npx --no-install memdb');
  t.is(name({}, 'node_modules/@memdb'), 'npx --no-install memdb');
  t.is(name({}, 'node_modules'), 'memdb');
});
