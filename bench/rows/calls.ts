import { chosen } from '../choices.js';
import { attempt, type Context, OTHER, type Part, profileFolder } from '../context.js';
import { STRUCTURE_CALLS } from '../generators/client-calls.js';
import { startCalls, startJavaCalls } from '../generators/generator-handle.js';
import type { CallsSetup } from '../generators/jobs.js';
import { createApplication } from '../peers/application.js';
import { encryptingEnvironment } from '../peers/encryption.js';
import { startEtcd } from '../peers/etcd.js';
import { type Front, frontOfEtcd, startBareHttp, startManager } from '../peers/fronts.js';
import { type MemdbPeer, startMemdb } from '../peers/memdb.js';
import type { Peer } from '../peers/peer.js';
import { tlsSettings } from '../peers/tls.js';
import { startReplicatedValkey } from '../peers/valkey.js';
import { closedLoop, inAlternation, type Side, WARM_SECONDS, warmInTurns } from './rounds.js';
import { atLeast, rowOfRounds } from './row.js';
import { counted, Traffic } from './traffic.js';

type Shape = Pick<CallsSetup, 'call'> &
  Partial<Pick<CallsSetup, 'callers' | 'clients' | 'isApart'>> & {
    readonly front?: 'http' | 'grpc';
    readonly isJava?: true;
    /** Its only peer is the TypeScript client, on the same nodes. */
    readonly isBesideTypeScript?: true;
  };

/** A load, and the least multiple of Valkey's rate that it is to reach, with its title in the chart. The peer of gRPC is etcd. */
type Load = readonly [shape: Shape, least?: number, title?: string];

/** Each of these is also a load of one caller, whose name begins with `lone-`. */
const CALLS: Readonly<Record<string, Load>> = {
  set: [{ call: 'set' }, 2],
  'web-set': [{ call: 'set', isApart: true }, 2, 'set, each from its own callback'],
  cas: [{ call: 'cas' }, 1.6],
  add: [{ call: 'add' }, 1.1, "a counter's add"],
  'counter-get': [{ call: 'counter-get' }],
  'try-add': [{ call: 'try-add' }, 0.8, 'tryAdd'],
  change: [{ call: 'change' }, 1],
  hash: [{ call: 'hash' }, 1, "a hash's set"],
  'hash-get': [{ call: 'hash-get' }, 0.9, "a hash's get"],
  'set-contains': [{ call: 'set-contains' }, 0.9, "a set's contains"],
  'list-range': [{ call: 'list-range' }, 0.9, "a list's range"],
  'sorted-range': [{ call: 'sorted-range' }, 0.9, "a sorted set's range"],
  'sorted-add': [{ call: 'sorted-add' }, 1, "a sorted set's add"],
  'large-hash-get': [{ call: 'large-hash-get' }, 0.7, 'get in a hash of 100,000'],
  'large-set-contains': [{ call: 'large-set-contains' }, 0.7, 'contains in a set of 100,000'],
  'large-list-range': [{ call: 'large-list-range' }, 0.7, 'range in a list of 100,000'],
  'large-sorted-range': [{ call: 'large-sorted-range' }, 0.7, 'range in a sorted set of 100,000'],
  'large-sorted-add': [{ call: 'large-sorted-add' }, 1, 'add in a sorted set of 100,000'],
  lock: [{ call: 'lock' }, 1, 'lock and release'],
  election: [{ call: 'election' }, 1, 'campaign and resign'],
  transaction: [{ call: 'transaction' }, 1, 'a transaction in an atomic database'],
  get: [{ call: 'get' }, 1.7],
  'quorum-get': [{ call: 'quorum-get' }, 0.8, 'quorumGet'],
  'serial-get': [{ call: 'serial-get' }, 0.9, 'a serial get'],
  'atomic-get': [{ call: 'atomic-get' }, 0.9, 'get in an atomic database'],
  'atomic-set': [{ call: 'atomic-set' }, 1, 'set in an atomic database'],
  'space-get': [{ call: 'space-get' }],
  'small-tenant-get': [{ call: 'small-tenant-get' }, 1, 'get in a space of five keys'],
  'tenant-get': [{ call: 'tenant-get' }, 0.8, 'get in a space'],
  'tenant-set': [{ call: 'tenant-set' }, 1, 'set of the same key in a space'],
  'tenant-set-any': [{ call: 'tenant-set-any' }, 1, 'set of any key in a space'],
  'small-tenant-transfer': [{ call: 'small-tenant-transfer' }, 2, 'a transaction in a space of five keys'],
  'tenant-transfer': [{ call: 'tenant-transfer' }, 1.2, 'a transaction of the same two keys'],
  'tenant-transfer-any': [{ call: 'tenant-transfer-any' }, 1.2, 'a transaction of any two keys'],
  'large-tenant-transfer': [{ call: 'large-tenant-transfer' }, 1, 'the same in one space of 100,000'],
  'get-many': [{ call: 'get-many', callers: 8 }, 1, 'getMany of 100 keys'],
  'set-many': [{ call: 'set-many', callers: 8 }, 1, 'setMany of 100 keys'],
  'delete-many': [{ call: 'delete-many', callers: 8 }, 1.2, 'setMany, then deleteMany'],
  'delete-range': [{ call: 'delete-range', callers: 8 }, 0.6, 'setMany, then deleteRange'],
  'json-get': [{ call: 'json-get' }, 0.9, 'json.get'],
  'json-update': [{ call: 'json-update' }, 1, 'json.update'],
  'http-get': [{ call: 'get', front: 'http' }, 0.7, 'HTTP GET, beside a bare server'],
  'grpc-set': [{ call: 'set', front: 'grpc' }, 1, 'gRPC Set, beside etcd'],
  'java-set': [{ call: 'set', isJava: true }],
  'java-get': [{ call: 'get', isJava: true }],
  'java-cas': [{ call: 'cas', isJava: true }],
  'java-lock': [{ call: 'lock', isJava: true }],
  'java-space-get': [{ call: 'space-get', isJava: true, isBesideTypeScript: true }, 0.8, 'get in a space, from Java'],
  'java-transaction': [
    { call: 'space-transaction', isJava: true, isBesideTypeScript: true },
    0.8,
    'a transaction, from Java',
  ],
};
const LOADS: Readonly<Record<string, Load>> = {
  ...CALLS,
  ...Object.fromEntries(Object.entries(CALLS).map(([name, [shape]]) => [`lone-${name}`, [{ ...shape, callers: 1 }]])),
  mixed: [{ call: 'mixed' }],
  'clients-set': [{ call: 'set', clients: 64 }],
  'clients-get': [{ call: 'get', clients: 64 }],
  'clients-cas': [{ call: 'cas', clients: 64 }],
  'crowd-set': [{ call: 'set', callers: 3000, clients: 3 }],
  'crowd-cas': [{ call: 'cas', callers: 3000, clients: 3 }],
  'crowd-get': [{ call: 'get', callers: 3000, clients: 3 }],
  'hot-update': [{ call: 'hot-update' }],
};
const CHOICES = { loads: Object.keys(LOADS), peers: ['valkey', 'etcd', 'application', 'tls', 'encryption'] };
const CALLERS = 64;
const TYPESCRIPT = 'TypeScript';
const COMPILED_SECONDS = 15;
/** Each load and store has so many key numbers to itself. */
const KEYS_OF_LOAD = 100_000;

interface Store extends Pick<CallsSetup, 'library' | 'url' | 'checkout'> {
  readonly name: string;
  readonly peer: Peer | MemdbPeer;
  /** Undefined if it is not measured through HTTP or gRPC. */
  readonly startFront?: () => Promise<Front>;
}

const isMemdb = ({ peer }: Store): boolean => 'httpPorts' in peer;

export const calls: Part = {
  about:
    'the TypeScript client (and Java, HTTP and gRPC) on three nodes, beside ioredis on a durable Valkey, etcd3 on etcd, an application, TLS and encryption on disk',
  choices: CHOICES,
  takesOther: true,
  async measure(context) {
    const stores = await startStores(context);
    const traffic = new Traffic();
    for (const load of chosen(context.options.choices, CHOICES, 'loads')) {
      const [{ call, front, isJava, isBesideTypeScript }] = LOADS[load];
      const able = stores.filter(({ library, checkout }) => {
        if (call === 'hot-update') return library === 'memdb';
        // The Java client of the other build is not built.
        if (isJava && checkout !== undefined) return false;
        return library !== 'etcd3' || !(call in STRUCTURE_CALLS);
      });
      const sides = isBesideTypeScript ? [stores[0], { ...stores[0], name: TYPESCRIPT }] : able;
      await attempt(context, load, () =>
        front === undefined ? measureLoad(context, load, sides, traffic) : measureFronts(context, load, able, traffic),
      );
    }
    context.notes.push(...traffic.notes);
    for (const peer of new Set(stores.map((store) => store.peer))) await peer.stop();
  },
};

/** MemDB comes first, and the others are its peers. */
async function startStores(context: Context): Promise<Store[]> {
  const { children, options } = context;
  const peers = chosen(options.choices, CHOICES, 'peers');
  const three = { durability: 'sync', nodes: 3, profileDirectory: undefined } as const;
  const memdb = await startMemdb(children, { ...three, profileDirectory: profileFolder(context, 'calls') });
  const stores: Store[] = [
    { name: 'MemDB', library: 'memdb', url: memdb.url, peer: memdb, startFront: () => startManager(children, memdb) },
  ];
  if (peers.includes('valkey')) {
    const peer = await startReplicatedValkey(children);
    const url = `redis://127.0.0.1:${peer.ports[0]}`;
    stores.push({ name: 'Valkey', library: 'ioredis', url, peer, startFront: () => startBareHttp(children, url) });
  }
  if (peers.includes('etcd')) {
    const peer = await startEtcd(children);
    stores.push({
      name: 'etcd',
      library: 'etcd3',
      url: peer.ports.map((port) => `127.0.0.1:${port}`).join(),
      peer,
      startFront: () => frontOfEtcd(peer),
    });
  }
  if (peers.includes('application')) {
    const peer = await startMemdb(children, three);
    stores.push({
      name: 'MemDB in an application',
      library: 'memdb',
      url: (await createApplication(peer)).clientUrl,
      peer,
    });
  }
  if (peers.includes('tls')) {
    const settings = tlsSettings(children);
    const setUp = async (ports: readonly number[]) => ports.map(() => ({ settings, environment: {} }));
    const peer = await startMemdb(children, { ...three, setUp, ca: settings['tls.ca'] });
    stores.push({ name: 'MemDB with TLS', library: 'memdb', url: peer.url, peer });
  }
  if (peers.includes('encryption')) {
    const peer = await startMemdb(children, { ...three, environment: encryptingEnvironment(children) });
    stores.push({ name: 'MemDB with encryption', library: 'memdb', url: peer.url, peer });
  }
  const checkout = options.otherCheckout;
  if (checkout !== undefined) {
    const peer = await startMemdb(children, {
      ...three,
      checkout,
      profileDirectory: profileFolder(context, 'calls-other'),
    });
    stores.push({
      name: OTHER,
      library: 'memdb',
      url: peer.url,
      checkout,
      peer,
      startFront: () => startManager(children, peer, checkout),
    });
  }
  return stores;
}

/** Measures a load through the fronts of the stores, whose CPU time counts as that of servers. */
async function measureFronts(
  context: Context,
  load: string,
  stores: readonly Store[],
  traffic: Traffic,
): Promise<void> {
  const library = LOADS[load][0].front as 'http' | 'grpc';
  const fronts: Front[] = [];
  try {
    for (const store of stores) fronts.push((await store.startFront?.()) ?? {});
    const behindFronts = stores.flatMap((store, at): Store[] => {
      const { [library]: url, child } = fronts[at];
      const peer = { ...store.peer, pids: store.peer.pids.concat(child?.pid ?? []) };
      return url === undefined ? [] : [{ ...store, library, url, peer }];
    });
    await measureLoad(context, load, behindFronts, traffic);
  } finally {
    for (const { child } of fronts) if (child !== undefined) await context.children.stop(child);
  }
}

async function measureLoad(context: Context, load: string, stores: readonly Store[], traffic: Traffic): Promise<void> {
  const { warmSeconds = COMPILED_SECONDS, rounds, seconds } = context.options;
  const [shape, least, title = load] = LOADS[load];
  const common = { callers: CALLERS, clients: 1, isApart: false, firstKey: KEYS_OF_LOAD * CHOICES.loads.indexOf(load) };
  context.progress(load);
  const sides = stores.map(({ name, library, url, checkout, peer }): Side => {
    const start = shape.isJava && library === 'memdb' && name !== TYPESCRIPT ? startJavaCalls : startCalls;
    const generator = start(context.children, { ...common, ...shape, library, url, checkout });
    return { pids: peer.pids, generator };
  });
  const warmOfSides = stores.map((store) => (isMemdb(store) ? warmSeconds : Math.min(warmSeconds, WARM_SECONDS)));
  await warmInTurns(sides, 1, warmOfSides);
  const results = await inAlternation(rounds, sides, (side, at) =>
    counted(stores[at].peer, () => closedLoop(side, 1, seconds)),
  );
  for (const { generator } of sides) await generator.stop();
  const [memdb, ...others] = results;
  for (const [at, peer] of others.entries()) {
    const { name } = stores[at + 1];
    const isRival = name === TYPESCRIPT || name === (shape.front === 'grpc' ? 'etcd' : 'Valkey');
    const target = isRival && least !== undefined ? atLeast(least) : undefined;
    context.rows.push(rowOfRounds(target ? title : `${load} / ${name}`, name, { memdb, peer }, target));
  }
  for (const [at, all] of results.entries()) traffic.add(load, stores[at].name, all);
}
