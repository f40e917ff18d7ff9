import { type Client, MemDbError } from '@memdb/client';
import type { WorkloadContext } from '../../run/workload.js';
import type { SimRandom } from '../../world/sim-random.js';
import type { SimPorts } from '../../world/sim-world.js';
import { libraryClient } from '../connections.js';
import { BARE_CLUSTER, type Tenancy } from '../tenancy.js';
import { withUntaggedTickets } from './untagged-tickets.js';

const LENGTHS_MS = [30, 200, 700, 2000];
const LOSS_MS = 60;

/** What a program needs of a load, or of a scenario. */
interface ProgramContext extends Pick<WorkloadContext, 'world' | 'cluster'> {
  readonly journal: Pick<WorkloadContext['journal'], 'note'>;
  readonly workload: Pick<WorkloadContext['workload'], 'begun' | 'done' | 'unknown'>;
}

/** A process with a client of the library, on a machine that has faults of its own. */
export class Program {
  readonly name: string;
  readonly db: Client;
  /** Resolves when it is killed. Its calls then never end. */
  readonly death: Promise<void>;
  isDead = false;
  /** Until this time it does not run, or has yet to catch up. */
  pausedUntilMs = -1;
  readonly #context: ProgramContext;
  readonly #ports: SimPorts;
  readonly #random: SimRandom;
  #die: () => void = () => {};

  /** With `hasOlderLocks` its locks are those of release 0.5.0. */
  constructor(context: ProgramContext, name: string, hasOlderLocks = false, key: Tenancy['key'] = BARE_CLUSTER.key) {
    this.name = name;
    this.#context = context;
    this.#random = context.world.random.fork(name);
    const ports = context.world.createPorts(name, true);
    this.#ports = hasOlderLocks ? withUntaggedTickets(ports) : ports;
    const timeoutMs = this.#random.pick([400, 800, 2000]);
    this.db = libraryClient(context.cluster, this.#ports, { key, timeoutMs, connectTimeoutMs: 600_000 });
    this.death = new Promise((resolve) => {
      this.#die = resolve;
    });
  }

  /** What follows runs in this process, so not while that is paused. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#ports.timers.start(ms, resolve));
  }

  note(key: string, text: string): void {
    this.#context.journal.note(key, () => `${this.name} ${text}`);
  }

  /** Counts a call for the share of those that succeed. An error of MemDB is its result. */
  async count<Result>(call: Promise<Result>): Promise<Result | MemDbError> {
    const { workload } = this.#context;
    workload.begun++;
    try {
      const result = await call;
      workload.done++;
      return result;
    } catch (error) {
      if (!(error instanceof MemDbError)) throw error;
      if (error.outcome === 'unknown') workload.unknown++;
      return error;
    }
  }

  /** Pauses the process, or cuts it off from some nodes, for a while. A cut may let its requests pass. */
  disturb(): void {
    const { world, journal } = this.#context;
    const { name } = this;
    const random = this.#random;
    const untilMs = world.nowMs + random.pick(LENGTHS_MS) * random.between(0.5, 1.5);
    const kind = random.pick(['pause', 'pause', 'cut', 'deafness']);
    if (this.isDead || world.nowMs <= this.pausedUntilMs) return;
    journal.note(undefined, () => `fault: ${kind} of ${name} until ${untilMs.toFixed(0)}`);
    if (kind === 'pause') {
      this.pausedUntilMs = untilMs;
      world.pause(name);
      world.at(untilMs, () => this.isDead || world.resume(name));
      return;
    }
    this.cutOff(untilMs - world.nowMs, kind === 'deafness', random.pick([0.4, 1]));
  }

  /** Suspends its machine, whose monotonic clock stands still meanwhile. */
  suspend(ms: number): void {
    const { world } = this.#context;
    if (this.isDead || world.nowMs <= this.pausedUntilMs) return;
    this.note('', `is suspended for ${ms} ms`);
    const wake = world.clock(this.name).suspend();
    this.pausedUntilMs = world.nowMs + ms;
    world.pause(this.name);
    world.at(this.pausedUntilMs, () => {
      wake();
      if (!this.isDead) world.resume(this.name);
    });
  }

  /** Cuts its links to this share of the nodes. With `oneWay` its requests still arrive. */
  cutOff(ms: number, oneWay: boolean, share = 1): void {
    const { world, cluster } = this.#context;
    for (const node of cluster.names.filter(() => this.#random.chance(share))) {
      world.cut(node, this.name, { oneWay });
      world.at(world.nowMs + ms, () => world.heal(node, this.name));
    }
  }

  /** Loses the replies of the next moment with their connections, so that its client repeats calls that have taken effect. */
  loseReplies(): void {
    const { world, cluster } = this.#context;
    this.note('', 'loses its replies');
    for (const node of cluster.names) world.at(world.nowMs + LOSS_MS, () => world.reset(node, this.name));
    this.cutOff(LOSS_MS, true);
  }

  kill(): void {
    this.note('', 'is killed');
    this.isDead = true;
    this.#context.world.crash(this.name, { machineDown: this.#random.chance(0.5) });
    this.#die();
  }
}
