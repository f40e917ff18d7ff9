import { connect } from '@memdb/client';
import { Etcd3 } from 'etcd3';
import { Redis } from 'ioredis';
import type { Children } from '../children.js';
import { startEtcd } from './etcd.js';
import { memdbMetric, startMemdb } from './memdb.js';
import { PRIMARY_NAME, SentinelGroup } from './sentinel.js';
import { requireValkey } from './valkey.js';

/** The processes of one machine, and all ports at which they listen. */
export interface Machine {
  readonly pids: readonly number[];
  readonly ports: readonly number[];
}

/** A store on three machines, with one client of its usual library. */
export interface RunningStore {
  set(key: string, value: string): Promise<unknown>;
  get(key: string): Promise<unknown>;
  /** The machine that takes the writes: the leader, the primary, or the first replica of most keys. */
  busiestMachine(): Promise<Machine>;
  closeClient(): void;
}

export interface Contender {
  readonly title: string;
  start(children: Children): Promise<RunningStore>;
}

/** etcd allows no election timeout below five heartbeats. An attempt must outlast an election, and the client makes four. */
const QUICK_ETCD = { flags: ['--heartbeat-interval', '20', '--election-timeout', '100'], attemptMs: 200 };
const QUICK_SENTINEL = { 'down-after-milliseconds': 100, 'failover-timeout': 1000 };
/** The client follows the Sentinels' announcements, waits little for a dead server, and sends commands again without limit. */
const QUICK_IOREDIS = {
  failoverDetector: true,
  connectTimeout: 100,
  disconnectTimeout: 0,
  sentinelCommandTimeout: 100,
  maxRetriesPerRequest: null,
  retryStrategy: (): number => 10,
  sentinelRetryStrategy: (): number => 10,
};

/** By the names that `--peers` takes. */
export const CONTENDERS: Readonly<Record<string, Contender>> = {
  memdb: { title: 'MemDB', start: runMemdb },
  etcd: { title: 'etcd', start: (children) => runEtcd(children, false) },
  'etcd-tuned': { title: 'etcd, tuned', start: (children) => runEtcd(children, true) },
  valkey: { title: 'Valkey with Sentinel', start: (children) => runValkey(children, false) },
  'valkey-tuned': { title: 'Valkey with Sentinel, tuned', start: (children) => runValkey(children, true) },
};

async function runMemdb(children: Children): Promise<RunningStore> {
  const { url, ports, pids } = await startMemdb(children, {
    durability: 'sync',
    nodes: 3,
    profileDirectory: undefined,
  });
  const db = await connect(url);
  return {
    set: (key, value) => db.set(key, value),
    get: (key) => db.get(key),
    async busiestMachine() {
      const { nodes = [], owners = [] } = db.topology ?? {};
      const firsts = ports.map((port) => {
        const number = nodes.find(({ address }) => address.endsWith(`:${port}`))?.number;
        return owners.filter(([first]) => first === number).length;
      });
      const at = firsts.indexOf(Math.max(...firsts));
      return { pids: [pids[at]], ports: [ports[at]] };
    },
    closeClient: () => void db.close(),
  };
}

async function runEtcd(children: Children, isTuned: boolean): Promise<RunningStore> {
  const { ports, peerPorts, pids } = await startEtcd(children, ['--pre-vote', ...(isTuned ? QUICK_ETCD.flags : [])]);
  const etcd = new Etcd3({
    hosts: ports.map((port) => `127.0.0.1:${port}`),
    ...(isTuned && { defaultCallOptions: () => ({ deadline: Date.now() + QUICK_ETCD.attemptMs }) }),
  });
  return {
    set: (key, value) => etcd.put(key).value(value).exec(),
    get: (key) => etcd.get(key).string(),
    async busiestMachine() {
      const at = (await Promise.all(ports.map((port) => memdbMetric(port, 'etcd_server_is_leader')))).indexOf(1);
      if (at === -1) throw new Error('etcd has no leader before the fault');
      return { pids: [pids[at]], ports: [ports[at], peerPorts[at]] };
    },
    closeClient: () => etcd.close(),
  };
}

async function runValkey(children: Children, isTuned: boolean): Promise<RunningStore> {
  requireValkey();
  const group = await SentinelGroup.start(children, undefined, isTuned ? QUICK_SENTINEL : {});
  const sentinels = group.sentinelPorts.map((port) => ({ host: '127.0.0.1', port }));
  const redis = new Redis({ sentinels, name: PRIMARY_NAME, ...(isTuned && QUICK_IOREDIS) });
  // The calls that fail are counted. Without a listener the library prints each lost connection.
  redis.on('error', () => {});
  return {
    set: (key, value) => redis.set(key, value),
    get: (key) => redis.get(key),
    busiestMachine: () => group.machineOfPrimary(),
    closeClient: () => redis.disconnect(),
  };
}
