import { type BareClient, type BareReply, LEVEL } from '../actors/bare-client.js';
import type { RunReport, SimulateOptions } from '../run/simulate.js';
import { SimCluster } from '../world/sim-cluster.js';
import { SimSession } from '../world/sim-session.js';
import { SimWorld } from '../world/sim-world.js';
import { IncidentRun } from './incident-run.js';

/** Disks create files at 16 MB/s, and links carry little more than the replication traffic at that rate. */
const DISK_MS_PER_MIB = 50;
const DISK_BYTES_PER_SECOND = 16_000_000;
const LINK_BYTES_PER_MS = 10_000;
/** A large window keeps requests from queueing in the connection, so that latency reflects only the node's work. */
const WINDOW_BYTES = 1024 * 1024;
const TIMES = 3;
const TICK_MS = 10;
/** The warm-up, which uses up the preallocated files, and the measured period after it. */
const FIRST_MS = 1000;
const LOAD_MS = 2000;
const GOODPUT_PART_MIN = 0.7;
/** Allowed time for a refusal: the slowest round trip plus one tick. */
const REFUSED_MS_MAX = 100;
const REST_MS = 1000;
const QUIET_MS_MAX = 50;
const READ_BACK = 20;

interface Answer {
  readonly key: string;
  readonly reply: BareReply;
  readonly atMs: number;
  readonly tookMs: number;
}

/**
 * Clients that never wait for answers send three nodes three times as many large writes as the disks can take. The
 * nodes must keep up their throughput, refuse the rest at once and without effect, and recover soon after the load
 * falls.
 */
export function simulateOverload(options: SimulateOptions): RunReport {
  return new Run(options.seed).report(options, 'overload', 1);
}

class Run extends IncidentRun<SimWorld> {
  readonly #cluster: SimCluster;
  readonly #value: string;
  #answers: Answer[] = [];
  #sent = 0;

  constructor(seed: number) {
    super(new SimWorld(seed), 'overload');
    this.world.network.behaviour.windowBytes = WINDOW_BYTES;
    this.#value = 'v'.repeat(this.random.pick([20_000, 50_000]));
    this.#cluster = new SimCluster(this.world, { nodes: 3, segmentBytes: 16 * 1024 * 1024 });
  }

  protected execute(): void {
    const { world } = this;
    const cluster = this.#cluster;
    cluster.start();
    cluster.awaitReady();
    const sessions = Array.from({ length: 1 + this.random.below(5) }, (_, at) => new SimSession(cluster, `c${at}`));
    const clients = sessions.flatMap((session) => cluster.names.map((name) => session.to(name)));
    world.run(world.nowMs + REST_MS);
    for (const name of cluster.names) {
      world.disk(name).behaviour.preallocateMsPerMib = DISK_MS_PER_MIB;
      for (const other of cluster.names) if (other !== name) world.network.link(name, other).clog(LINK_BYTES_PER_MS);
    }
    const perSecond = DISK_BYTES_PER_SECOND / this.#value.length;
    const startMs = world.nowMs;
    this.#sendWrites(clients, TIMES * perSecond, FIRST_MS + LOAD_MS);
    this.#judge(startMs + FIRST_MS, (perSecond * LOAD_MS) / 1000, `${clients.length} connections`);
    world.run(world.nowMs + REST_MS);
    this.#answers = [];
    this.#sendWrites(clients, perSecond / 2, REST_MS);
    const late = this.#answers.filter(({ reply, tookMs }) => reply.error !== undefined || tookMs > QUIET_MS_MAX);
    if (late.length > 0) this.fail(`${late.length} writes are late or refused a second after the load fell`);
  }

  /** Sends `perSecond` writes a second for `ms`, regardless of the answers. */
  #sendWrites(clients: readonly BareClient[], perSecond: number, ms: number): void {
    const { world } = this;
    const startMs = world.nowMs;
    const before = this.#sent;
    while (world.nowMs < startMs + ms) {
      for (; this.#sent - before < ((world.nowMs - startMs) * perSecond) / 1000; this.#sent++) {
        const key = `key-${this.#sent}`;
        const sentMs = world.nowMs;
        clients[this.#sent % clients.length].set(key, this.#value, LEVEL.quorum, (reply) => {
          this.#answers.push({ key, reply, atMs: world.nowMs, tookMs: world.nowMs - sentMs });
        });
      }
      world.run(world.nowMs + TICK_MS);
    }
  }

  #judge(sinceMs: number, possible: number, who: string): void {
    const done = this.#answers.filter(({ reply, atMs }) => reply.error === undefined && atMs >= sinceMs);
    const refused = this.#answers.filter(({ reply }) => reply.error !== undefined);
    const text = `${who}, ${this.#value.length} bytes: ${done.length} of ${possible} possible writes done, ${refused.length} refused`;
    this.note(text);
    if (done.length < GOODPUT_PART_MIN * possible) this.fail(text);
    const wrong = refused.find(({ reply: { error }, tookMs }) => {
      return error?.code !== 'overloaded' || error.outcome !== 'not-applied' || tookMs > REFUSED_MS_MAX;
    });
    if (wrong !== undefined) this.fail(`${wrong.reply.error?.message} after ${wrong.tookMs.toFixed(0)} ms`);
    this.world.run(this.world.nowMs + REST_MS);
    const session = new SimSession(this.#cluster, 'reader');
    for (const { key } of refused.slice(-READ_BACK)) {
      if (!session.get('n1', key).absent) this.fail(`${key} was refused, and is there`);
    }
  }
}
