import { REPLICAS_MAX } from '@memdb/protocol';
import test from 'ava';
import { ConfigError } from '../../src/config/config-error.js';
import { type ConfigSources, environmentVariableOf, loadConfig, nameOf } from '../../src/config/load-config.js';
import { changedSettingNames, printConfig } from '../../src/config/print-config.js';
import { settings } from '../../src/config/schema.js';

const machine = { hostName: 'machine-1' };

function load(toml: string, more: Partial<ConfigSources> = {}) {
  return loadConfig({ file: { name: 'memdb.toml', text: toml }, machine, ...more });
}

function problems(run: () => unknown): readonly string[] {
  try {
    run();
  } catch (error) {
    if (error instanceof ConfigError) return error.problems.map((problem) => `${problem.source}: ${problem.message}`);
    throw error;
  }
  throw new Error('expected a ConfigError');
}

test('with no file, environment or flags, the default configuration is complete and uses durable storage', (t) => {
  const { config } = loadConfig({ machine });
  t.deepEqual(config.node.listen, { host: '127.0.0.1', port: 10_000 });
  t.deepEqual(config.node.advertise, config.node.listen);
  t.is(config.node.host, 'machine-1');
  t.is(config.storage.durability, 'sync');
  t.is(config.storage.segmentBytes, 16 * 2 ** 20);
  t.is(config.limits.keyBytesMax, 4096);
  t.is(config.limits.valueBytesMax, 8 * 2 ** 20);
  t.is(config.limits.requestTimeoutMs, 2000);
  t.is(config.cluster.partitions, 256);
  t.is(config.cluster.replicationFactor, 3);
  t.is(config.cluster.founders, 1);
});

test('the environment wins over the file and flags win over both', (t) => {
  const toml = '[node]\nzone = "file"\nweight = 2\n[log]\nlevel = "debug"\n';
  const environment = { MEMDB_NODE_ZONE: 'environment', MEMDB_NODE_WEIGHT: '3', HOME: '/root' };
  const flags = [{ flag: '--zone', key: 'node.zone', value: 'flag' }];
  const loaded = load(toml, { environment, flags });
  t.is(loaded.config.node.zone, 'flag');
  t.is(loaded.config.node.weight, 3);
  t.is(loaded.config.log.level, 'debug');
  t.is(loaded.origins.get('node.zone'), '--zone');
  t.is(loaded.origins.get('node.weight'), 'environment MEMDB_NODE_WEIGHT');
  t.is(loaded.origins.get('log.level'), 'memdb.toml');
});

test('eviction is refused without a storage limit, or with a memory limit below four log segments', (t) => {
  const { storage } = load('[storage]\neviction = "lru"\nmax_memory = "64MiB"\nmax_entries = 1000\n').config;
  t.deepEqual([storage.eviction, storage.memoryBytesMax, storage.entriesMax], ['lru', 64 * 2 ** 20, 1000]);
  t.is(load('[storage]\neviction = "lru"\nmax_entries = 1\n').config.storage.memoryBytesMax, 0);
  t.regex(
    problems(() => load('[storage]\neviction = "lru"\nmax_memory = 0\n'))[0] ?? '',
    /set storage.max_memory or storage.max_entries/,
  );
  const small = '[storage]\neviction = "lru"\nmax_memory = "64MiB"\nsegment_size = "32MiB"\n';
  t.regex(problems(() => load(small))[0] ?? '', /needs 4 × storage.segment_size = "128MiB"/);
  t.regex(problems(() => load('[storage]\neviction = "random"\n'))[0] ?? '', /"reject", "lru"/);
});

test('lists are read from the file as arrays and from text separated by commas', (t) => {
  const seeds = [
    { host: '10.0.0.1', port: 10_000 },
    { host: '10.0.0.2', port: 10_000 },
  ];
  t.deepEqual(load('[cluster]\nseeds = ["10.0.0.1:10000", "10.0.0.2:10000"]\n').config.cluster.seeds, seeds);
  const environment = { MEMDB_CLUSTER_SEEDS: '10.0.0.1:10000, 10.0.0.2:10000' };
  t.deepEqual(loadConfig({ environment, machine }).config.cluster.seeds, seeds);
});

test('an unknown key is an error that names the nearest known one', (t) => {
  t.deepEqual(
    problems(() => load('[node]\ndatadir = "/x"\n')),
    ['memdb.toml: unknown key node.datadir; did you mean node.data_dir?'],
  );
  t.deepEqual(
    problems(() => load('[storage]\nmax_value = "1MiB"\n')),
    ['memdb.toml: unknown key storage.max_value; did you mean limits.max_value?'],
  );
  t.deepEqual(
    problems(() => loadConfig({ environment: { MEMDB_NODE_LISTN: 'x' }, machine })),
    ['environment MEMDB_NODE_LISTN: unknown setting MEMDB_NODE_LISTN; did you mean MEMDB_NODE_LISTEN?'],
  );
  t.regex(
    problems(() => load('[security]\nmode = "x"\n'))[0] ?? '',
    /unknown key security\.mode; the sections are node, cluster/,
  );
  t.regex(problems(() => load('[security]\n'))[0] ?? '', /unknown key security;/);
  t.regex(
    problems(() => load('listen = "a:1"\n'))[0] ?? '',
    /listen is outside a section: did you mean node\.listen\?/,
  );
});

test('every problem is reported at once, with key, value and what is allowed', (t) => {
  const toml = [
    '[node]',
    'listen = "nowhere"',
    'weight = -1',
    '[cluster]',
    'partitions = 100',
    'seeds = ["a:1", "b"]',
    '[storage]',
    'durability = "fast"',
    'sync_interval = 100',
    'segment_size = "1 parsec"',
  ].join('\n');
  const found = problems(() => load(toml));
  t.is(found.length, 7);
  t.true(found.every((line) => line.startsWith('memdb.toml: ') && line.includes(' must be ')));
  t.true(found.some((line) => line.includes('storage.durability = "fast" must be one of "sync", "interval", "none"')));
  t.true(found.some((line) => line.includes('cluster.partitions = 100 must be a power of two from 1 to 4096')));
  t.true(found.some((line) => line.includes('storage.sync_interval = 100 must be a time with its unit')));
});

test('the error for invalid TOML gives its line and column', (t) => {
  t.regex(problems(() => load('[node]\nlisten = \n'))[0] ?? '', /^memdb\.toml: line 2, column \d+: not valid TOML/);
});

test('a segment size too small for the longest record is refused', (t) => {
  const found = problems(() => load('[storage]\nsegment_size = "8MiB"\n'));
  t.is(found.length, 1);
  t.regex(found[0] ?? '', /cannot hold the longest record.*raise segment_size or lower max_value/);
  t.notThrows(() => load('[storage]\nsegment_size = "1MiB"\n[limits]\nmax_value = "512KiB"\n'));
});

test('the replication factor is limited to what the topology can encode', (t) => {
  const key = '[cluster]\nreplication_factor';
  t.is(load(`${key} = ${REPLICAS_MAX}`).config.cluster.replicationFactor, REPLICAS_MAX);
  t.regex(problems(() => load(`${key} = ${REPLICAS_MAX + 1}`))[0] ?? '', /must be a whole number from 1 to 7/);
});

test('a node that would bootstrap a cluster alone despite other seeds gets a warning', (t) => {
  const toml = '[node]\nlisten = "a:1"\n[cluster]\nseeds = ["a:1", "b:1", "c:1"]\n';
  const alone = `${toml}founders = 1`;
  t.regex(load(alone).warnings[0] ?? '', /cannot reach b:1, c:1, it bootstraps a second cluster/);
  t.deepEqual(load(toml).warnings, []);
  t.deepEqual(load(alone.replace('listen = "a:1"', 'listen = "b:1"')).warnings, []);
  t.deepEqual(load(toml.replace('"a:1", "b:1", "c:1"', '"a:1"')).warnings, []);
});

test('by default the seeds found the cluster together, up to three', (t) => {
  const foundersOf = (seeds: string): number =>
    loadConfig({ environment: { MEMDB_CLUSTER_SEEDS: seeds }, machine }).config.cluster.founders;
  t.deepEqual(['a:1', 'a:1,b:1', 'a:1,b:1,c:1', 'a:1,b:1,c:1,d:1'].map(foundersOf), [1, 2, 3, 3]);
});

test('by default max_memory fits the container, or the part of the machine that other seeds leave', (t) => {
  const GiB = 2 ** 30;
  const MiBOf = (facts: object, environment = {}): number =>
    loadConfig({ environment, machine: { ...machine, memoryBytes: 4 * GiB, ...facts } }).config.storage.memoryBytesMax /
    2 ** 20;
  t.is(MiBOf({}), 3200);
  t.is(MiBOf({}, { MEMDB_CLUSTER_SEEDS: '127.0.0.1:10000,db2:10000' }), 3200);
  t.is(MiBOf({}, { MEMDB_CLUSTER_SEEDS: '127.0.0.1:10000,127.0.0.1:10001,localhost:10002' }), 717);
  t.is(MiBOf({}, { MEMDB_NODE_PROCESSES: '2' }), 2676);
  t.is(MiBOf({ memoryLimitBytes: GiB }), 426);
  t.is(MiBOf({ memoryLimitBytes: GiB / 4 }), 64);
  const three = { MEMDB_CLUSTER_SEEDS: '127.0.0.1:10000,127.0.0.1:10001,127.0.0.1:10002' };
  t.is(MiBOf({ memoryLimitBytes: GiB, isMemoryLimitOwn: true }, three), 426);
  t.is(MiBOf({ memoryLimitBytes: 3 * GiB, isMemoryLimitOwn: false }, three), 426);
  t.is(MiBOf({ memoryLimitBytes: 3 * GiB, isMemoryLimitOwn: true }, three), 717, 'they still share the machine');
  t.is(MiBOf({ memoryBytes: 64 * GiB }), 16_384);
  t.is(MiBOf({}, { MEMDB_STORAGE_MAX_MEMORY: '0' }), 0);
  t.is(MiBOf({}, { MEMDB_STORAGE_EVICTION: 'lru' }), 3200);
});

test('an unsupported value that older releases accepted is lowered with a warning', (t) => {
  const toml = '[limits]\nmax_key = 65535\n[storage]\nmax_memory = "1TiB"\n';
  const { config, warnings } = load(toml);
  t.is(config.limits.keyBytesMax, 16_384);
  t.is(config.storage.memoryBytesMax, 16 * 2 ** 30);
  t.deepEqual(warnings, [
    'limits.max_key = "65535B" is more than a node can do: "16KiB" is in force',
    'storage.max_memory = "1TiB" is more than a node can do: "16GiB" is in force',
  ]);
  t.deepEqual(load('[limits]\nmax_key = 16384\n[storage]\nmax_memory = "16GiB"\n').warnings, []);
});

test('settings tolerate quotes, mixed case, booleans and several list separators', (t) => {
  const environment = {
    MEMDB_NODE_LISTEN: '"10.0.0.1:7"',
    MEMDB_CLUSTER_SEEDS: "'10.0.0.1:7 10.0.0.2:7; 10.0.0.3:7'",
    MEMDB_STORAGE_DURABILITY: 'Interval\r',
  };
  const flags = [{ flag: '--set', key: 'log.level', value: '"DEBUG"' }];
  const { config } = load('[node]\nhttp = false\n[storage]\ncompression = true\n', {
    environment,
    flags,
    machine: { ...machine, codec: () => 'lz4' },
  });
  t.deepEqual(config.node.listen, { host: '10.0.0.1', port: 7 });
  t.is(config.node.http, undefined);
  t.is(config.cluster.seeds.length, 3);
  t.is(config.storage.durability, 'interval');
  t.is(config.storage.compression, 'on');
  t.is(config.log.level, 'debug');
});

test('a value limit above 64 MiB and a key limit above 65535 bytes are refused', (t) => {
  t.is(problems(() => load('[limits]\nmax_value = "65MiB"\nmax_key = 65536\n')).length, 2);
});

test('listening on every interface requires an advertised address', (t) => {
  t.regex(problems(() => load('[node]\nlisten = "0.0.0.0:10000"\n'))[0] ?? '', /set node\.advertise/);
  const { config } = load('[node]\nlisten = "0.0.0.0:10000"\nadvertise = "10.0.0.1:10000"\n');
  t.deepEqual(config.node.advertise, { host: '10.0.0.1', port: 10_000 });
});

test('more initial members than seeds are refused', (t) => {
  t.regex(problems(() => load('[cluster]\nfounders = 3\nseeds = ["a:1", "b:1"]\n'))[0] ?? '', /first entries of seeds/);
});

test('the http port can be switched off and cannot be the data port', (t) => {
  t.is(load('[node]\nhttp = "off"\n').config.node.http, undefined);
  t.regex(problems(() => load('[node]\nhttp = "127.0.0.1:10000"\n'))[0] ?? '', /give each its own port/);
});

test('Kubernetes service variables and unrelated MEMDB_ variables do not stop a node', (t) => {
  const environment = {
    MEMDB_SERVICE_HOST: '10.0.0.1',
    MEMDB_NODE_PORT: 'tcp://10.0.0.1:1',
    MEMDB_PORT_10000_TCP_ADDR: '10.0.0.1',
    MEMDB_URL: 'memdb://x',
    MEMDB_BACKUP_BUCKET_NAME_OF_OURS: 'b',
  };
  const loaded = loadConfig({ environment, machine });
  t.is(loaded.warnings.length, 1);
  t.regex(loaded.warnings[0] ?? '', /MEMDB_BACKUP_BUCKET_NAME_OF_OURS is no setting/);
});

test('the printed configuration reads back as the same configuration', (t) => {
  const toml =
    '[node]\nhttp = "off"\nweight = 2.5\nhost = "rack-7"\n[cluster]\nfounders = 2\nseeds = ["a:1", "[::1]:2"]\n[storage]\nmax_memory = "2GiB"\n';
  const loaded = load(toml);
  const again = load(printConfig(loaded));
  t.deepEqual(again.config, loaded.config);
  t.deepEqual(changedSettingNames(loaded.config, again.config), []);
});

test('the settings that differ between two configurations are listed by their names in the file', (t) => {
  const before = load('').config;
  const after = load('[log]\nlevel = "debug"\n[limits]\nmax_connections = 5\n[cluster]\nseeds = ["a:1"]\n').config;
  t.deepEqual(changedSettingNames(before, after), ['cluster.seeds', 'limits.max_connections', 'log.level']);
});

test('every setting can be given by its environment variable', (t) => {
  const loaded = load('');
  const printed = printConfig(loaded);
  for (const setting of settings) {
    const { section, key } = setting;
    const name = nameOf(setting);
    const variable = environmentVariableOf(setting);
    const part = printed.split(`[${section}]\n`)[1] ?? '';
    const line = part.split('\n').find((candidate) => candidate.startsWith(`${key} = `)) ?? '';
    const literal = (line.split(' = ')[1] ?? '').split(' #')[0]?.trim() ?? '';
    const listed = name === 'manager.cors_origins' ? 'https://a' : 'a:1';
    const value = literal.startsWith('[') ? listed : literal.replaceAll('"', '');
    if (value === '') continue;
    const again = loadConfig({ environment: { [variable]: value }, machine });
    t.true(again.origins.has(name), variable);
  }
});

test('a configuration that gives two listeners of a node the same address is refused', (t) => {
  const same = '[node]\nhttp = "127.0.0.1:7000"\n[redis]\nlisten = "127.0.0.1:7000"\n';
  t.deepEqual(
    problems(() => load(same)),
    [
      'memdb.toml: redis.listen and node.http are both "127.0.0.1:7000": give each its own port, or redis.listen = "off"',
    ],
  );
});

test('enabling compression without an LZ4 package is refused with advice on installing one', (t) => {
  const compressed = '[storage]\ncompression = "on"\n';
  t.true(problems(() => load(compressed))[0]?.includes('npm install lz4-napi'));
  t.is(load(compressed, { machine: { ...machine, codec: () => 'lz4' } }).config.storage.compression, 'on');
  t.is(load('').config.storage.compression, 'off');
});

test('a cluster format that this release does not serve is refused with the way to upgrade', (t) => {
  t.throws(() => load('[cluster]\nformat = 7'), { message: /from 9 to 10.*remove this setting, stop all nodes/ });
});
