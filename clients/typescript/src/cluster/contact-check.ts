import { formatSeed, formatUuid, MemDbError, type WireTopology } from '@memdb/protocol';
import { Alarm } from '../connection/alarm.js';
import { Link, type LinkContext, type LinkOwner } from '../connection/link.js';
import type { Address } from '../ports.js';

/** Contacts (seed addresses) that take longer to answer are ignored. */
const SEED_ANSWER_TIMEOUT_MS = 300;

/** The result of checking the seed addresses: the cluster that most of them belong to, or an error for a tie. */
export type SeedClusterVerdict =
  /** The winning cluster's id, and the connections to its nodes that the check opened. */
  { readonly clusterId: Uint8Array; readonly links: readonly Link[] } | { readonly error: MemDbError };

/**
 * Checks that the first contact (seed address) that answered belongs to the right cluster. A node of another cluster
 * may have taken over the address of a departed node, and may even accept the same key. So the contacts that its
 * topology does not list are asked too, and the cluster that most contacts belong to wins.
 */
export class ContactCheck implements LinkOwner {
  readonly #first: Link;
  readonly #own: Uint8Array;
  readonly #listed: readonly Address[];
  readonly #done: (verdict: SeedClusterVerdict) => void;
  readonly #dialling: Set<Link> = new Set();
  readonly #answered: Set<Link> = new Set();
  readonly #timeout: Alarm;

  constructor(
    context: LinkContext,
    first: Link,
    topology: WireTopology,
    contacts: readonly Address[],
    done: (verdict: SeedClusterVerdict) => void,
  ) {
    this.#timeout = new Alarm(context.ports.timers);
    this.#first = first;
    this.#own = topology.clusterId;
    this.#done = done;
    const known = new Set([...topology.nodes.map(({ address }) => address), formatSeed(first.address)]);
    this.#listed = contacts.filter((contact) => known.has(formatSeed(contact)));
    const others = contacts.filter((contact) => !known.has(formatSeed(contact)));
    for (const contact of others) this.#dialling.add(new Link(context, contact, this));
    if (others.length > 0) this.#timeout.start(SEED_ANSWER_TIMEOUT_MS, () => this.#pickMajorityCluster());
    else this.#pickMajorityCluster();
  }

  /** Cancels the check of the seed addresses and closes its connections, without reporting a result. */
  stop(): void {
    this.#timeout.stop();
    for (const link of [...this.#dialling, ...this.#answered]) link.drain();
  }

  onReady(link: Link): void {
    this.#answered.add(link);
    this.#onDialFinished(link);
  }

  onDraining(link: Link): void {
    this.#answered.delete(link);
  }

  onClosed(link: Link): void {
    this.#onDialFinished(link);
  }

  #onDialFinished(link: Link): void {
    if (this.#dialling.delete(link) && this.#dialling.size === 0 && this.#timeout.isRunning)
      this.#pickMajorityCluster();
  }

  #pickMajorityCluster(): void {
    const answered = [...this.#answered];
    this.#answered.clear();
    this.stop();
    const clusters = new Map([
      [formatUuid(this.#own), { clusterId: this.#own, links: [] as Link[], at: this.#listed }],
    ]);
    for (const link of answered) {
      const clusterId = link.peer?.clusterId;
      if (clusterId === undefined || clusterId.every((byte) => byte === 0)) continue; // Not bootstrapped yet.
      const name = formatUuid(clusterId);
      const cluster = clusters.get(name) ?? { clusterId, links: [], at: [] };
      clusters.set(name, { ...cluster, links: [...cluster.links, link], at: [...cluster.at, link.address] });
    }
    const [most, second] = [...clusters.values()].sort((one, other) => other.at.length - one.at.length);
    if (most === undefined) throw new Error('invariant: the first contact belongs to a cluster');
    const isClear = second === undefined || most.at.length > second.at.length;
    for (const link of answered) if (!isClear || !most.links.includes(link)) link.drain();
    if (!isClear || most.clusterId !== this.#own) this.#first.drain();
    this.#done(isClear ? most : { error: mixedClustersError([...clusters]) });
  }
}

function mixedClustersError(clusters: readonly (readonly [string, { readonly at: readonly Address[] }])[]): MemDbError {
  const who = clusters.map(([name, { at }]) => `${at.map(formatSeed).join(', ')} to ${name}`).join('; ');
  return new MemDbError(
    'wrong-cluster',
    `The addresses belong to different clusters: ${who}. Remove those of the other clusters.`,
  );
}

/** The error for an address at which a node of another cluster now answers. */
export function addressTakenOverError(address: Address, refusal: MemDbError): MemDbError {
  const where = formatSeed(address);
  const message = `The node at ${where} is of another cluster, and is left alone: nothing is read or written there. ${refusal.message}`;
  return new MemDbError('wrong-cluster', message, { outcome: 'not-applied', node: where, cause: refusal });
}
