import type { WireRequest, WireTopology } from '@memdb/protocol';
import { BareClient, LEVEL } from '../actors/bare-client.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SIM_PORT, type SimCluster } from '../world/sim-cluster.js';
import { SIM_PROCESSES_MAX, SimServers } from '../world/sim-servers.js';
import { SimSession } from '../world/sim-session.js';
import { type SimPorts, SimWorld } from '../world/sim-world.js';
import { IncidentRun } from './incident-run.js';

const INCIDENTS = 4;
const REPLICATION_FACTOR = 3;
const WRITE_MS = 150;
const PAUSES_MS = [10, 300, 700, 1500, 4000];

/**
 * While a client writes, servers change their number of processes, lose power meanwhile, leave, die and are replaced.
 *
 * Invariants: no server holds two replicas of a partition; there are as many replicas as the servers allow; the number
 * of processes does not change which servers hold a partition; the cluster can be reconfigured without its largest
 * server; no acknowledged write is lost.
 */
export function simulateServers(options: SimulateOptions): RunReport {
  return new Run(options.seed).report(options, 'servers', INCIDENTS);
}

class Run extends IncidentRun<SimWorld> {
  readonly servers: SimServers;
  readonly cluster: SimCluster;
  /** By node UUID: the machine that started the node. A renewed server counts as another machine. */
  readonly #machines: Map<string, string> = new Map();
  readonly #renewals: number[] = [];
  readonly #acknowledged: string[] = [];
  readonly #ports: SimPorts;
  #client: BareClient | undefined;
  #written = 0;

  constructor(seed: number) {
    super(new SimWorld(seed), 'servers');
    const processes = Array.from({ length: this.random.pick([1, 2, 3, 3, 4]) }, () => this.anyCount());
    this.servers = new SimServers(this.world, processes, {
      dropMs: () => this.random.pick(PAUSES_MS),
      onRecovered: (name, { uuid }) => {
        const server = this.servers.serverOf(name);
        this.#machines.set(uuid, `${server}.${this.#renewals[server] ?? 0}`);
      },
      onLine: (name, line) => {
        this.noteLine(name, line);
        if (line.event === 'epoch') this.#checkReplicas(this.cluster.node(name).topology);
      },
    });
    this.cluster = this.servers.cluster;
    this.#ports = this.world.createPorts('writer');
  }

  protected execute(): void {
    this.settle('the start');
    this.#write();
    for (let count = 0; count < INCIDENTS; count++) {
      // With fewer than three servers, the death of one leaves no majority.
      const kind = this.random.pick(Object.keys(INCIDENT_KINDS).slice(0, this.servers.all.length < 3 ? 2 : undefined));
      this.begin(kind, `${this.servers.processes}`);
      this.wait();
      INCIDENT_KINDS[kind](this);
      this.settle(kind);
    }
    const session = new SimSession(this.cluster);
    for (const key of this.#acknowledged.slice()) {
      const { error, value } = session.get('n1', key);
      if (error !== undefined || value !== key) this.fail(`${key} was acknowledged, and is ${error?.code ?? value}`);
    }
    if (this.#acknowledged.length === 0) this.fail('no write was acknowledged');
  }

  anyCount(): number {
    return 1 + this.random.below(SIM_PROCESSES_MAX);
  }

  wait(): void {
    this.world.run(this.world.nowMs + this.random.pick(PAUSES_MS));
  }

  settle(after: string, servers?: readonly number[]): void {
    if (!this.servers.settle(servers)) this.fail(`not all serve after ${after}`);
    for (const [name, error] of this.cluster.fatal) this.fail(`${name} ended after ${after}: ${error.message}`);
    this.stopIfBroken();
  }

  /** Sends a reconfiguration request to a random process of the servers `others`. */
  ask(request: WireRequest, others: readonly number[]): void {
    const name = this.random.pick(this.servers.namesOf(this.random.pick(others)));
    const isKept = (): boolean => this.cluster.node(name).reconfigurer?.submit(request, false) === undefined;
    // A removal is accepted only once the node is known to be down.
    if (!this.world.runUntil(isKept, this.world.nowMs + 20_000)) this.fail(`${request.kind} is refused`);
  }

  renew(server: number): void {
    this.#renewals[server] = (this.#renewals[server] ?? 0) + 1;
    this.servers.renew(server);
    this.servers.processes[server] = this.anyCount();
  }

  /** For each partition the machines that hold it. */
  holders({ nodes, replicas, owners, partitions }: Pick<WireTopology, 'nodes' | 'replicas' | 'owners' | 'partitions'>) {
    const machines = [...owners].map((replica) => {
      return this.#machines.get(nodes.find(({ number }) => number === replica)?.uuid ?? '');
    });
    return Array.from({ length: partitions }, (_, at) => machines.slice(at * replicas, (at + 1) * replicas).sort());
  }

  #checkReplicas(topology: WireTopology | undefined): void {
    if (topology === undefined) return;
    const { epoch, nodes, pending, replicas } = topology;
    const rows = [...this.holders(topology), ...this.holders({ ...topology, ...pending })];
    if (rows.some((row) => new Set(row).size < row.length)) this.fail(`epoch ${epoch} gives a server two copies`);
    const members = nodes.filter(({ standing }) => standing === 'member');
    const machines = new Set(members.map(({ uuid }) => this.#machines.get(uuid))).size;
    if (replicas !== Math.min(REPLICATION_FACTOR, machines))
      this.fail(`epoch ${epoch}: ${replicas} copies on ${machines} servers`);
  }

  /** Keeps writing new keys through any process. The deletions give the partitions a purge watermark. */
  #write(): void {
    const { world, cluster, random } = this;
    const running = cluster.names.filter((name) => world.isRunning(name));
    if (running.length > 0 && (this.#client === undefined || this.#client.closed)) {
      this.#client = new BareClient(this.#ports, { host: random.pick(running), port: SIM_PORT });
    }
    const key = `k${this.#written++}`;
    if (this.#client?.ready === true && !this.#client.closed) {
      this.#client.set(key, key, LEVEL.quorum, ({ error }) => error === undefined && this.#acknowledged.push(key));
      this.#client.delete(`not ${key}`, LEVEL.quorum, () => {});
    }
    world.at(world.nowMs + WRITE_MS, () => this.#write());
  }
}

/** Restarts a server with another number of processes, sometimes again before the reconfiguration ends. */
function resize(run: Run): void {
  const { servers, random, cluster } = run;
  const before = cluster.topology;
  const server = random.pick(servers.all);
  for (let restarts = random.pick([1, 1, 2, 3]); restarts > 0; restarts--) {
    servers.crash(server);
    servers.processes[server] = run.anyCount();
    servers.start(server);
    run.wait();
  }
  run.settle('another number of processes');
  const after = cluster.topology;
  if (before === undefined || after === undefined) throw new Error('there is no epoch');
  if (String(run.holders(before)) !== String(run.holders(after))) run.fail('data moved between servers');
  const owned = servers.namesOf(server).map((name) => after.owners.filter((n) => n === cluster.node(name).number));
  const counts = owned.map(({ length }) => length);
  if (Math.max(...counts) - Math.min(...counts) > 1) run.fail(`the processes of a server own ${counts} partitions`);
}

/** Takes the server with the most processes out of the cluster. Then a new machine joins. */
function takeOut(run: Run, kind: 'leave' | 'remove' | 'replace'): void {
  const { servers, cluster, random } = run;
  const server = servers.processes.indexOf(Math.max(...servers.processes));
  const others = servers.all.filter((other) => other !== server);
  const names = servers.namesOf(server);
  if (kind !== 'leave') servers.crash(server);
  const node = cluster.node(kind === 'leave' ? names[0] : random.pick(names)).number;
  run.ask({ kind, node }, others);
  if (kind !== 'replace') run.settle(kind, others);
  servers.crash(server);
  run.renew(server);
}

const INCIDENT_KINDS: Readonly<Record<string, (run: Run) => void>> = {
  resize,
  /** Processes die while the server grows or shrinks. */
  deaths: (run) => {
    const { servers, random, cluster } = run;
    const server = random.pick(servers.all);
    servers.crash(server);
    servers.processes[server] = run.anyCount();
    for (let deaths = 0; deaths < 3; deaths++) {
      servers.start(server);
      run.wait();
      cluster.crash(random.pick(servers.running(server)), { powerLoss: false });
    }
  },
  leave: (run) => takeOut(run, 'leave'),
  remove: (run) => takeOut(run, 'remove'),
  replace: (run) => takeOut(run, 'replace'),
};
