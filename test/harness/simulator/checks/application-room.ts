import { keyPrefixOf, viewOf, type WireApplication } from '@memdb/protocol';
import type { SimCluster } from '../world/sim-cluster.js';
import type { BrokenPromises } from './broken-promise.js';
import { heldBytesOf } from './held-bytes.js';

const STEP_MS = 250;
/** Replies are kept for two seconds, and a node that has missed a report notices that within five. */
const REFUSED_MS_MAX = 6000;
/** A deleted key keeps its replies for a minute. */
const REST_MS_MAX = 75_000;
/** Pages have headers, and buckets dead records. Each atomic database also has a directory. */
const [UNCOUNTED_SHARE_OF_PAGES, UNCOUNTED_BYTES_OF_DATABASE] = [0.5, 1024];

/** The two promises about the limit of an application (docs/design/applications.md#the-limit). */
export class ApplicationRoom {
  readonly #cluster: SimCluster;
  readonly #broken: BrokenPromises;
  /** By application and node: since when it refuses writes that it has room for. */
  readonly #refusedSinceMs: Map<string, number> = new Map();

  constructor(cluster: SimCluster, broken: BrokenPromises) {
    this.#cluster = cluster;
    this.#broken = broken;
  }

  get #running(): string[] {
    return this.#cluster.members.filter((name) => this.#cluster.world.isRunning(name));
  }

  /** Call regularly while a majority works: an application whose live data and tombstones are under half of its limit is not refused for long. */
  checkRefusals(): void {
    const { topology, world } = this.#cluster;
    for (const application of topology?.applications?.all ?? []) {
      const { name, limitBytes, removal } = application;
      const refusing = removal === 0 ? this.#running.filter((node) => this.#refuses(node, name)) : [];
      const needed = refusing.length === 0 ? limitBytes : heldBytesOf(this.#cluster, application).needed;
      for (const node of this.#cluster.names) {
        const sinceMs = this.#refusedSinceMs.get(`${name} ${node}`) ?? world.nowMs;
        this.#refusedSinceMs.delete(`${name} ${node}`);
        if (!refusing.includes(node) || 2 * needed >= limitBytes) continue;
        if (world.nowMs - sinceMs <= REFUSED_MS_MAX) this.#refusedSinceMs.set(`${name} ${node}`, sinceMs);
        else
          this.#broken.add(
            `${node} has refused ${name} since ${sinceMs} ms, which needs ${needed} of its ${limitBytes} bytes`,
          );
      }
    }
  }

  #refuses(node: string, application: string): boolean {
    const key = Buffer.from(keyPrefixOf(application));
    const limits = this.#cluster.node(node).replication?.applications;
    return limits?.refusalOfWrite('value', 0, viewOf(key), 0, key.length, 0, true) !== undefined;
  }

  /** After a rest, the use that each node shows is what the nodes hold. */
  async checkUse(): Promise<void> {
    const { world } = this.#cluster;
    const problems = (): string[] =>
      (this.#cluster.topology?.applications?.all ?? []).flatMap((application) => this.#problemOfUse(application) ?? []);
    for (let waitedMs = 0, stepMs = STEP_MS; waitedMs < REST_MS_MAX && problems().length !== 0; stepMs *= 1.5) {
      await world.play(world.nowMs + stepMs);
      waitedMs += stepMs;
    }
    for (const problem of problems()) this.#broken.add(problem);
  }

  #problemOfUse(application: WireApplication): string | undefined {
    const { name, count } = application;
    const shown = this.#running.map((node) => this.#cluster.node(node).replication?.applications.usedBytes[name] ?? 0);
    const { held, paged, needed } = heldBytesOf(this.#cluster, application);
    const uncounted = paged === 0 ? 0 : UNCOUNTED_SHARE_OF_PAGES * paged + count * UNCOUNTED_BYTES_OF_DATABASE;
    const least = heldBytesOf(this.#cluster, application, Math.min).held - uncounted;
    if (shown.every((bytes) => bytes >= least && bytes <= Math.max(held, needed))) return undefined;
    return `after a rest ${name} is shown with ${shown.join(', ')} bytes, and the nodes hold ${held}, of which it needs ${needed}`;
  }
}
