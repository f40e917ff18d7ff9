import { Role } from '@memdb/protocol';
import type { KeyRing } from '../../../src/config/key-ring.js';
import { createNode, type Node } from '../../../src/node/node.js';
import type { NodeConfig } from '../../../src/node/options.js';
import { TcpTransport } from '../../../src/platform/network/tcp-transport.js';
import type { OwnProcess } from '../../../src/platform/process/own-process.js';
import { SystemRandom } from '../../../src/platform/process/system-random.js';
import { SystemClock, SystemTimers } from '../../../src/platform/process/system-time.js';
import { createSystemLuaPort } from '../../../src/platform/script-thread.js';
import type { Disk } from '../../../src/ports/disk.js';
import type { LogFields, LogLevel } from '../../../src/ports/telemetry.js';
import type { Timers } from '../../../src/ports/timers.js';
import type { Address, Transport } from '../../../src/ports/transport.js';
import { BareClient, type BareReply } from '../simulator/actors/bare-client.js';
import { NullTelemetry } from './null-telemetry.js';
import { TEST_KEYS, testKeyRing } from './test-keys.js';

/** Telemetry that keeps log lines. */
class KeptLog extends NullTelemetry {
  readonly lines: { level: LogLevel; event: string; fields: LogFields }[] = [];

  override log(level: LogLevel = 'info', event = '', fields: LogFields = {}): void {
    super.log(level, event, fields);
    this.lines.push({ level, event, fields });
  }
}

export interface RealNodeOptions {
  readonly disk?: Disk;
  readonly timers?: Timers;
  /** By default the keys of all tests. */
  readonly keys?: KeyRing;
  readonly storage?: Partial<NodeConfig['storage']>;
  /** 16 by default. */
  readonly partitions?: number;
  /** By default any free one. */
  readonly port?: number;
  /** The addresses of all initial members. Default: a single-node cluster. */
  readonly seeds?: readonly Address[];
  /** Needed to answer the polls of a manager. */
  readonly process?: OwnProcess;
}

/** One node in this process, on a real TCP socket of the loopback; without a disk unless it is given one. */
export class RealNode {
  readonly node: Node;
  readonly ports: { readonly random: SystemRandom; readonly transport: Transport };
  readonly log: KeptLog['lines'];

  private constructor(node: Node, ports: RealNode['ports'], log: KeptLog['lines']) {
    this.node = node;
    this.ports = ports;
    this.log = log;
  }

  static async start(
    limits: { connectionsMax?: number; requestTimeoutMs?: number } = {},
    transport: Transport = new TcpTransport(),
    {
      disk,
      timers = new SystemTimers(),
      port = 0,
      seeds = [],
      keys = testKeyRing(),
      process,
      storage,
      partitions = 16,
    }: RealNodeOptions = {},
  ): Promise<RealNode> {
    const telemetry = new KeptLog();
    const ports = { random: new SystemRandom(), transport };
    const node = createNode({
      ...ports,
      clock: new SystemClock(),
      timers,
      disk,
      ...(process && { process }),
      telemetry,
      keys,
      lua: createSystemLuaPort(),
      redis: {
        listen: { host: '127.0.0.1', port: 0 },
        transport,
        clientKeys: () => keys.all('client'),
      },
      // The code that calls it could catch what is thrown at once.
      onFatal: (error) =>
        void setImmediate(() => {
          throw error;
        }),
      config: {
        node: {
          listen: { host: '127.0.0.1', port },
          advertise: { host: '127.0.0.1', port },
          http: undefined,
          zone: '',
          host: port === 0 ? 'test' : `test-${port}`,
          weight: 1,
        },
        cluster: { name: 'test', seeds, founders: seeds.length || 1, replicationFactor: 3, partitions },
        storage: {
          durability: disk === undefined ? 'none' : 'sync',
          syncIntervalMs: 100,
          segmentBytes: 4 * 1024 * 1024,
          memoryBytesMax: 0,
          entriesMax: 0,
          eviction: 'reject',
          ...storage,
        },
        limits: {
          keyBytesMax: 4096,
          valueBytesMax: 1024 * 1024,
          connectionsMax: limits.connectionsMax ?? 5000,
          inflightMax: 8192,
          requestTimeoutMs: limits.requestTimeoutMs ?? 2000,
        },
      },
    });
    await new Promise<void>((resolve, reject) =>
      node.start((error) => (error === undefined ? resolve() : reject(error))),
    );
    await until(() => node.notReadyReason() === undefined);
    return new RealNode(node, ports, telemetry.lines);
  }

  /** The port of the Redis endpoint. */
  get redisPort(): number {
    const line = this.log.find(({ event }) => event === 'listening-redis');
    return Number(/\d+$/.exec(String(line?.fields.address))?.[0]);
  }

  stop(): Promise<void> {
    return new Promise((resolve, reject) =>
      this.node.stop((error) => (error === undefined ? resolve() : reject(error))),
    );
  }

  /** Connects with the key of a role. Resolves once the handshake has succeeded or failed. */
  async connect(role: keyof typeof Role = 'client'): Promise<BareClient> {
    const client = new BareClient(this.ports, this.node.address, TEST_KEYS[role], Role[role]);
    await until(() => client.ready || client.closed);
    return client;
  }

  set(client: BareClient, key: string, value: string): Promise<BareReply> {
    return new Promise((resolve) => client.set(key, value, 2, resolve));
  }

  get(client: BareClient, key: string): Promise<BareReply> {
    return new Promise((resolve) => client.get(key, 2, resolve));
  }
}

const [SPIN_MS, WAIT_MS_MAX] = [20, 120_000];

/** Resolves when the condition holds. It is checked in each turn of the event loop at first, and then each millisecond. */
export async function until(condition: () => boolean): Promise<void> {
  const begunAtMs = performance.now();
  while (!condition()) {
    const waitedMs = performance.now() - begunAtMs;
    if (waitedMs > WAIT_MS_MAX) throw new Error(`waited in vain for ${condition}`);
    await new Promise((resolve) => (waitedMs < SPIN_MS ? setImmediate(resolve) : setTimeout(resolve, 1)));
  }
}
