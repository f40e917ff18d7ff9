import { setTimeout as sleep } from 'node:timers/promises';
import type { RealCluster } from '../../system/fault/real-cluster.js';
import type { TestNetwork } from '../../system/fault/test-network.js';
import { seededRandom } from '../support/seed.js';

const random = seededRandom('nemesis');
/** Ranges for the pause between two faults, and for the duration of one. */
const PAUSE_MS = [200, 1500] as const;
const LASTS_MS = [300, 2500] as const;
const SHORT_PAUSE_MS = [50, 500] as const;

type Fault = 'kill' | 'kill-two' | 'pause' | 'short-pause' | 'cut' | 'one-way-cut' | 'isolate' | 'reset';

/** Injects random faults into real processes, one at a time: kill -9, SIGSTOP, link cuts, and resets of the clients' connections. */
export class Nemesis {
  /** How often each kind of fault was injected. */
  readonly injected: Record<string, number> = {};
  readonly #cluster: RealCluster;
  readonly #network: TestNetwork | undefined;
  readonly #faults: readonly Fault[];
  #isStopping = false;

  /** Links are cut only if there is a `network` (of network namespaces). */
  constructor(cluster: RealCluster, network: TestNetwork | undefined, onlyPauses: boolean, resets: boolean) {
    const faults: Fault[] = onlyPauses ? ['short-pause'] : ['kill', 'kill-two', 'pause', 'short-pause'];
    if (network !== undefined && !onlyPauses) faults.push('cut', 'one-way-cut', 'isolate');
    if (network !== undefined && resets) faults.push('reset');
    this.#faults = faults;
    this.#cluster = cluster;
    this.#network = network;
  }

  /** Resolves after `stop`, with everything healed. */
  async run(): Promise<void> {
    while (!this.#isStopping) {
      await sleep(random.between(...PAUSE_MS));
      if (this.#isStopping) return;
      const fault = random.pick(this.#faults);
      this.injected[fault] = (this.injected[fault] ?? 0) + 1;
      await this.#inject(fault);
    }
  }

  stop(): void {
    this.#isStopping = true;
  }

  async #inject(fault: Fault): Promise<void> {
    const { nodes } = this.#cluster;
    const numbers = nodes.map((_, index) => index).sort(() => random.between(0, 1) - 0.5);
    const [one = 0, other = 0, ...others] = numbers;
    switch (fault) {
      case 'kill':
      case 'kill-two': {
        const victims = (fault === 'kill' ? [one] : [one, other]).map((index) => this.#cluster.node(index));
        await Promise.all(victims.map((node) => node.kill()));
        await sleep(random.between(...LASTS_MS));
        await Promise.all(victims.map((node) => node.start()));
        return;
      }
      case 'pause':
      case 'short-pause':
        this.#cluster.node(one).program.signal('SIGSTOP');
        await sleep(fault === 'pause' ? random.between(...LASTS_MS) : random.between(...SHORT_PAUSE_MS));
        this.#cluster.node(one).program.signal('SIGCONT');
        return;
      case 'reset':
        this.#network?.resetClients(one);
        await sleep(random.between(...SHORT_PAUSE_MS));
        this.#network?.heal(one);
        return;
      case 'cut':
        this.#network?.between('cut', one, other);
        break;
      case 'one-way-cut':
        this.#network?.oneWay('cut', one, other);
        break;
      case 'isolate':
        for (const peer of [other, ...others]) this.#network?.between('cut', one, peer);
        break;
    }
    await sleep(random.between(...LASTS_MS));
    for (const index of numbers) this.#network?.heal(index);
  }
}
