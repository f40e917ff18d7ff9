import { Consistency, capabilitiesOf } from '@memdb/protocol';
import { isQuorum, quorumOf } from '../cluster/epochs/quorum.js';
import type { ReplicaSet, ReplicaSets } from '../cluster/epochs/replica-sets.js';
import type { Health } from '../cluster/health/health.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import type { Paths } from './paths.js';
import { findPaths } from './paths.js';
import type { Pair } from './troubles.js';
import { Troubles } from './troubles.js';

export interface ReachOptions {
  readonly self: number;
  readonly generation: number;
  readonly sets: ReplicaSets;
  readonly links: readonly (PeerLink | undefined)[];
  readonly health: Health;
}

/** Until this has faded, the streams have not shown a restarted node what it has missed. */
const TROUBLE_OF_RESTART_MS = 400;
const DIALLING_MS = 1000;

/** What follows from the health: the paths to each replica set, and which members have trouble with their links. */
export class Reach {
  readonly #options: ReachOptions;
  #paths: (Paths | undefined)[] = [];
  #version = -1;
  #epoch = -1;
  /** The bad links between living members, and the hung disks. */
  #troubled: Pair[] | undefined;
  readonly troubles: Troubles = new Troubles();
  #sweptMs = 0;
  /** By member: its process, and when that was first heard. */
  readonly #processes: ({ readonly generation: number; readonly heardMs: number } | undefined)[] = [];

  constructor(options: ReachOptions) {
    this.#options = options;
    if (options.generation > 1) this.troubles.pass(TROUBLE_OF_RESTART_MS, [[options.self, options.self]]);
  }

  /** Hot path. */
  pathsTo(set: ReplicaSet): Paths {
    this.#forgetIfOutdated();
    return this.#paths[set.index] ?? this.#findPathsTo(set);
  }

  #findPathsTo(set: ReplicaSet): Paths {
    const { members, currentMask } = set;

    const paths = findPaths(
      this.#options.self,
      members.filter((_, at) => (currentMask & (1 << at)) !== 0),
      (counts) => isMajority(set, counts),
      this.#options.health,
    );
    this.#paths[set.index] = paths;
    return paths;
  }

  #forgetIfOutdated(): void {
    const { health, sets } = this.#options;
    if (health.version === this.#version && sets.epoch === this.#epoch) return;
    this.#version = health.version;
    this.#epoch = sets.epoch;
    this.#paths = [];
    this.#troubled = undefined;
  }

  /** Whether this node is a replica that reaches no majority, but does reach a replica that does. Hot path. */
  needsRelay(set: ReplicaSet): boolean {
    const { fit, firstHops } = this.pathsTo(set);
    const { self, sets } = this.#options;
    if (firstHops[self] === self || fit.includes(self) || !capabilitiesOf(sets.format).relays) return false;
    for (const member of fit) if (this.#options.health.reaches(self, member)) return true;
    return false;
  }

  /** Those of `replicas` that are worth asking to coordinate a plain request, in the same order. */
  coordinatorsAmong(replicas: Uint16Array, set: ReplicaSet): Uint16Array {
    const { fit } = this.pathsTo(set);
    if (fit.length === replicas.length) return replicas;
    const reached = replicas.filter(
      (member) => fit.includes(member) && this.#options.health.reaches(this.#options.self, member),
    );
    return reached.length === 0 ? replicas : reached;
  }

  /** Whether this node has had no trouble lately. Only then does it take keys from proposers that work. Hot path. */
  get isSteady(): boolean {
    return !this.troubles.has(this.#options.self);
  }

  /** Counts a link that has failed since the last sweep, too. Hot path. */
  isSuspect(member: number): boolean {
    if (this.#troubled === undefined || this.#options.health.version !== this.#version) this.sweep();
    return this.troubles.isSuspect(member);
  }

  /** Whether enough replicas answer this node, whatever their disks do. */
  hearsMajorityOf(set: ReplicaSet): boolean {
    return isMajority(set, (member) => this.#options.health.reaches(this.#options.self, member));
  }

  sweep(): void {
    const ranMs = this.#options.health.clock.nowMs;
    const passedMs = ranMs - this.#sweptMs;
    this.#sweptMs = ranMs;
    this.#forgetIfOutdated();
    this.#troubled ??= this.#findTroubled();
    this.troubles.pass(passedMs, this.#troubled, this.#isNew);
  }

  #noteProcessOf(member: number): void {
    const { health } = this.#options;
    const generation = health.reportOf(member)?.generation;
    if (generation !== undefined && generation !== this.#processes[member]?.generation)
      this.#processes[member] = { generation, heardMs: health.clock.nowMs };
  }

  readonly #isNew = (member: number): boolean => {
    const ranMs = this.#options.health.clock.nowMs;
    return ranMs - (this.#processes[member]?.heardMs ?? ranMs) < DIALLING_MS;
  };

  #findTroubled(): Pair[] {
    const { self, links, health } = this.#options;
    const members = [self, ...links.flatMap((link) => link?.number ?? [])];
    const heard = members.filter((member) => health.reportOf(member) !== undefined);
    for (const member of heard) this.#noteProcessOf(member);
    const living = new Set(
      members.filter((member) => heard.some((other) => this.#options.health.reaches(other, member))),
    );
    const troubled = heard
      .filter((member) => this.#options.health.isDiskHung(member))
      .map((member): Pair => [member, member]);
    if (2 * living.size <= members.length) troubled.push([self, self]);
    for (const from of heard)
      for (const to of health.reportOf(from)?.unreached ?? []) if (living.has(to)) troubled.push([from, to]);
    return troubled;
  }
}

function isMajority(set: ReplicaSet, counts: (member: number) => boolean): boolean {
  const counted = set.members.reduce((mask, member, at) => (counts(member) ? mask | (1 << at) : mask), 0);
  return isQuorum(set, counted, quorumOf(set, Consistency.quorum));
}
