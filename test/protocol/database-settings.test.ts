import {
  decodeTopology,
  EVICTION_POLICIES,
  encodeTopology,
  SETTINGS_MAX,
  viewOf,
  type WireSetting,
} from '@memdb/protocol';
import test from 'ava';
import { clusterSettingNames } from '../../src/config/cluster-settings.js';
import { testUuid } from '../harness/support/test-keys.js';

const byName = (one: WireSetting, other: WireSetting) => (one.name < other.name ? -1 : 1);
const node = {
  number: 1,
  uuid: testUuid(0),
  weight: 1,
  standing: 'member',
  address: 'a:1',
  http: '',
  zone: '',
  host: 'a',
};

function encode(settings: readonly WireSetting[]): Uint8Array {
  return encodeTopology({
    ...{ epoch: 1, clusterId: new Uint8Array(16), hashSeed: 1, partitions: 1, replicas: 1, replicationFactor: 1 },
    ...{ nodes: [node], owners: Uint16Array.of(1), pending: undefined, highestNumber: 1, removed: [], former: [] },
    settings,
  } as never);
}

const decode = (bytes: Uint8Array) => decodeTopology(bytes, viewOf(bytes), 0, bytes.length).settings;

test('all 240 databases have the longest limit and a policy, beside every other setting', (t) => {
  const others = [
    ...clusterSettingNames().map(({ name }) => name),
    'format',
    'copies.before',
    'placement',
    'placement.steps',
  ]
    .filter((name) => !name.startsWith('database.'))
    .map((name) => ({ name, value: '1' }));
  const own = Array.from({ length: 240 }, (_, at) => [
    { name: `database.${16 + at}.eviction`, value: EVICTION_POLICIES[at % 3] },
    { name: `database.${16 + at}.max_memory`, value: `${17_000_000_001 + at}B` },
  ]);
  const settings = [...others, ...own.flat()].sort(byName);
  // The decoder refuses more stored settings than released clients do.
  t.is(SETTINGS_MAX, 64);
  t.deepEqual(decode(encode(settings)), settings);
  const some = settings.filter((_, at) => at % 3 === 0);
  t.deepEqual(decode(encode(some)), some);
});

test('settings that fit are stored under their own names, where released programs look for them', (t) => {
  const settings = Array.from({ length: 64 }, (_, at) => ({
    name: `database.${16 + at}.eviction`,
    value: 'allkeys-lru',
  }));
  t.true(Buffer.from(encode(settings)).includes('database.79.eviction'));
  t.false(Buffer.from(encode([...settings, { name: 'format', value: '5' }])).includes('database.79.eviction'));
});
