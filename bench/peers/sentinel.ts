import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Children, freePorts } from '../children.js';
import type { Distance } from '../distance.js';
import type { Child } from '../servers/child.js';
import { redisAnswers, redisCommand } from './redis-command.js';

const SERVERS = 3;
export const PRIMARY_NAME = 'jobs';
/** Sentinel's defaults wait 30 s for a dead primary, and minutes between two fail-overs. */
const SENTINEL_TIMEOUTS = { 'down-after-milliseconds': 2000, 'failover-timeout': 10_000 };

const DURABLE = ['appendonly yes', 'appendfsync always', 'save ""', 'repl-diskless-sync-delay 0'];

/** A Valkey primary with two replicas and three Sentinels. */
export class SentinelGroup {
  /** The first is the primary at the start. */
  readonly serverPorts: readonly number[];
  readonly sentinelPorts: readonly number[];
  private readonly children: Children;
  private readonly distance: Distance | undefined;
  private readonly files: Map<number, string> = new Map();
  private readonly running: Map<number, Child> = new Map();

  private constructor(children: Children, ports: readonly number[], distance: Distance | undefined) {
    this.children = children;
    this.distance = distance;
    this.serverPorts = ports.slice(0, SERVERS);
    this.sentinelPorts = ports.slice(SERVERS);
  }

  /** Replication and persistence have their defaults. With a `distance`, each zone has a server that syncs every write, and a Sentinel. */
  static async start(
    children: Children,
    distance?: Distance,
    timeouts: Readonly<Record<string, number>> = SENTINEL_TIMEOUTS,
  ): Promise<SentinelGroup> {
    const ports = await freePorts(2 * SERVERS);
    const group = new SentinelGroup(children, ports, distance);
    await distance?.open(ports);
    const primary = `127.0.0.1 ${group.advertised(ports[0])}`;
    for (const port of group.serverPorts) {
      const zoned = distance === undefined ? [] : [...DURABLE, `replica-announce-port ${group.advertised(port)}`];
      await group.add(port, port === ports[0] ? zoned : [...zoned, `replicaof ${primary}`]);
    }
    const monitor = [
      `sentinel monitor ${PRIMARY_NAME} ${primary} 2`,
      ...Object.entries(timeouts).map(([name, value]) => `sentinel ${name} ${PRIMARY_NAME} ${value}`),
    ];
    for (const port of group.sentinelPorts)
      await group.add(port, [...monitor, `sentinel announce-port ${group.advertised(port)}`]);
    await group.untilHealthy();
    return group;
  }

  private advertised(port: number): number {
    return this.distance?.farOf(port) ?? port;
  }

  killZone(zone: number): void {
    for (const port of [this.serverPorts[zone], this.sentinelPorts[zone]])
      this.running.get(port)?.process.kill('SIGKILL');
  }

  /** The primary, and the Sentinel beside it. */
  async machineOfPrimary(): Promise<{ pids: number[]; ports: number[] }> {
    const at = this.serverPorts.indexOf(await this.primaryPort());
    const ports = [this.serverPorts[at], this.sentinelPorts[at]];
    return { ports, pids: ports.map((port) => (this.running.get(port) as Child).pid) };
  }

  /** Returns its port. */
  async killPrimary(): Promise<number> {
    const port = await this.primaryPort();
    const child = this.running.get(port) as Child;
    child.process.kill('SIGKILL');
    await child.ended;
    return port;
  }

  async launch(port: number): Promise<void> {
    const args = [this.files.get(port) as string, ...(this.sentinelPorts.includes(port) ? ['--sentinel'] : [])];
    const child = this.children.start('valkey-server', 'valkey-server', args, { peerPort: port });
    this.running.set(port, child);
    await child.untilReady(() => redisAnswers(port));
  }

  /** Waits until both replicas follow the primary, and each Sentinel knows all servers. */
  async untilHealthy(): Promise<void> {
    const isHealthy = async (): Promise<boolean> => {
      const views = await Promise.all(this.sentinelPorts.map((port) => info(port, 'sentinel')));
      const replication = await info(await this.primaryPort(), 'replication');
      return (
        views.every((view) => /status=ok.*slaves=2,sentinels=3/.test(view)) &&
        replication.match(/state=online/g)?.length === SERVERS - 1
      );
    };
    await (this.running.get(this.sentinelPorts[0]) as Child).untilReady(isHealthy, 500);
  }

  async stop(): Promise<void> {
    await Promise.all([...this.running.values()].map((child) => this.children.stop(child)));
  }

  private async add(port: number, settings: readonly string[]): Promise<void> {
    const directory = this.children.makeDirectory('valkey-server');
    const file = join(directory, 'valkey.conf');
    writeFileSync(file, ['bind 127.0.0.1', `port ${port}`, `dir "${directory}"`, ...settings, ''].join('\n'));
    this.files.set(port, file);
    await this.launch(port);
  }

  private async primaryPort(): Promise<number> {
    const named = Number(/address=[\d.]+:(\d+)/.exec(await info(this.sentinelPorts[0], 'sentinel'))?.[1]);
    return this.serverPorts.find((port) => this.advertised(port) === named) as number;
  }
}

function info(port: number, section: string): Promise<string> {
  return redisCommand(port, `INFO ${section}\r\n`, (reply) => reply.endsWith('\r\n\r\n'));
}
