import { isAliveOrSuspect, type Member, type ProcessLifetimeId } from './member.js';
import type { PeerLink } from './peer-link.js';

/**
 * When another process may still have a starting node's UUID or address, how long it gets to answer a ping before it is
 * presumed dead.
 */
const CONFLICT_PING_TIMEOUT_MS = 1000;
/**
 * If a starting peer claims this node's address while this node is itself awaiting admission, the peer is refused only
 * after this delay, since this node may be the misconfigured one.
 */
const WAIT_BEFORE_ADDRESS_REFUSAL_MS = 5000;
/** Most admission requests that wait at once. Further ones are decided immediately, from what is known. */
const PENDING_ADMISSIONS_MAX = 64;

/** Identifies one process lifetime of a node by UUID, restart count and boot nonce, as sent in a handshake. */
export interface NodeProcessIdentity extends ProcessLifetimeId {
  readonly uuid: string;
}

export interface AdmissionServerOptions {
  /** Returns this node's own gossip entry. */
  readonly self: () => Member;
  /** Whether a majority of the voters has accepted this node since its own start. */
  readonly isAdmitted: () => boolean;
  /** Returns a node's entry in the gossip member list, if it has one. */
  readonly memberOf: (uuid: string) => Member | undefined;
  /** Returns the gossip entries of all other known members. */
  readonly members: () => Iterable<Member>;
  /** The link to a node, whatever its state. */
  readonly linkTo: (uuid: string) => PeerLink | undefined;
}

/** A process that may still run with a starting node's UUID or address. If it answers a ping, that node is refused. */
interface ConflictingProcess {
  readonly uuid: string;
  readonly link: PeerLink;
  readonly refusal: string;
  /** Of the process that is known to have the address. A later process of that node may have another. */
  readonly bootNonce: Member['bootNonce'] | undefined;
  /** Sequence number of the first ping sent to the possibly conflicting process; 0 while none could be sent. */
  pingNumber: number;
}

/** An admission request that waits while processes with the same UUID or address are pinged to see if they live. */
interface PendingAdmission {
  readonly self: Member;
  readonly rivals: readonly ConflictingProcess[];
  readonly untilMs: number;
  readonly decide: (refusal: string | undefined) => void;
}

/**
 * Answers the admission requests (`introduce`) of starting nodes (docs/design/membership.md#copied-directories). A node
 * is accepted if its restart count is the latest, its log has lost nothing, its previous process is gone, and no live
 * node has its address.
 */
export class AdmissionServer {
  readonly #options: AdmissionServerOptions;
  #pendingAdmissions: PendingAdmission[] = [];

  constructor(options: AdmissionServerOptions) {
    this.#options = options;
  }

  /** An error message if a peer's restart count and boot nonce reveal a stale or cloned data directory. */
  refusalOf({ uuid, generation, bootNonce }: NodeProcessIdentity): string | undefined {
    const held = this.#options.memberOf(uuid);
    if (held === undefined || generation > held.generation) return undefined;
    if (generation < held.generation) {
      return `Node ${uuid} has been started ${held.generation} times, and this is start ${generation}: its data directory is a copy, or an older state. ${DUPLICATE_NODE_ADVICE}`;
    }
    if (bootNonce === held.bootNonce) return undefined;
    return `Another process was started as start ${generation} of node ${uuid}: one of their data directories is a copy of the other. ${DUPLICATE_NODE_ADVICE}`;
  }

  /** Handles a starting node's admission request. Within seconds, `decide` gets a refusal, or undefined to accept. */
  onAdmissionRequest(self: Member, nowMs: number, decide: (refusal: string | undefined) => void): void {
    const refusal = this.refusalOf(self) ?? this.#refusalForTruncatedLog(self);
    const taken = refusal ?? this.#refusalForAddressConflict(self);
    const isFull = this.#pendingAdmissions.length >= PENDING_ADMISSIONS_MAX;
    if (taken !== undefined) {
      // This node is not admitted yet, so it may be the one with the wrong address. Then it ends and the other stays.
      if (refusal !== undefined || this.#options.isAdmitted() || isFull) decide(taken);
      else this.#pendingAdmissions.push({ self, rivals: [], untilMs: nowMs + WAIT_BEFORE_ADDRESS_REFUSAL_MS, decide });
      return;
    }
    const rivals = this.#findConflictingProcesses(self);
    if (rivals.length === 0 || isFull) {
      decide(undefined);
      return;
    }
    pingConflictingProcesses(rivals);
    this.#pendingAdmissions.push({ self, rivals, untilMs: nowMs + CONFLICT_PING_TIMEOUT_MS, decide });
  }

  /** Decides the admission requests whose possibly conflicting processes have answered, disconnected or timed out. */
  tick(nowMs: number): void {
    this.#pendingAdmissions = this.#pendingAdmissions.filter(({ self, rivals, untilMs, decide }) => {
      const taken = this.#refusalForAddressConflict(self);
      if (taken !== undefined) {
        if (!this.#options.isAdmitted() && nowMs < untilMs) return true;
        decide(taken);
        return false;
      }
      const possible = rivals.filter((rival) => mayLinkLeadToConflictingProcess(rival, self));
      const alive = possible.find(
        ({ link, pingNumber }) => link.isUp && pingNumber !== 0 && link.lastAnsweredPing >= pingNumber,
      );
      pingConflictingProcesses(possible);
      if (alive === undefined && possible.length > 0 && nowMs < untilMs) return true;
      decide(alive?.refusal);
      return false;
    });
  }

  #refusalForTruncatedLog({ uuid, generation, profile }: Member): string | undefined {
    const held = this.#options.memberOf(uuid);
    if (held === undefined || generation === held.generation || profile.logEnd >= held.profile.logEnd) return undefined;
    return `The log of node ${uuid} ends at LSN ${profile.logEnd}, and it had LSN ${held.profile.logEnd} on its disk before: its data directory was restored from a copy, and what it answered for since is lost. ${DUPLICATE_NODE_ADVICE}`;
  }

  #refusalForAddressConflict({ profile }: Member): string | undefined {
    const own = this.#options.self();
    return profile.address === own.profile.address ? addressTakenMessage(own) : undefined;
  }

  /** Finds other processes that may be running with the UUID or address of `self`, the node that asks for admission. */
  #findConflictingProcesses(self: Member): ConflictingProcess[] {
    const rivals: ConflictingProcess[] = [];
    const add = (uuid: string, refusal: string, bootNonce?: Member['bootNonce']): void => {
      const link = this.#options.linkTo(uuid);
      const rival = link && { uuid, link, refusal, bootNonce, pingNumber: 0 };
      if (rival !== undefined && mayLinkLeadToConflictingProcess(rival, self)) rivals.push(rival);
    };
    const { uuid, profile } = self;
    const held = this.#options.memberOf(uuid);
    if (held !== undefined && held.bootNonce !== self.bootNonce) {
      add(uuid, `Another process runs as node ${uuid}, at ${held.profile.address}. ${DUPLICATE_NODE_ADVICE}`);
    }
    for (const other of this.#options.members()) {
      if (other.uuid === uuid || other.profile.address !== profile.address || !isAliveOrSuspect(other)) continue;
      add(other.uuid, addressTakenMessage(other), other.bootNonce);
    }
    return rivals;
  }
}

/**
 * Pings the processes that may share a starting node's UUID or address. Repeated on every tick, because a link may have
 * reconnected. Only an answer to a ping proves life: other bytes may arrive after their sender has died.
 */
function pingConflictingProcesses(rivals: readonly ConflictingProcess[]): void {
  for (const rival of rivals) {
    if (!rival.link.isUp) continue;
    const pingNumber = rival.link.ping();
    if (rival.pingNumber === 0) rival.pingNumber = pingNumber;
  }
}

function addressTakenMessage({ uuid, profile }: Member): string {
  return `Node ${uuid} has the address ${profile.address}, and is alive. Give this node an address of its own: node.advertise.`;
}

const DUPLICATE_NODE_ADVICE =
  'Stop the other process if it is the wrong one and start this one again; or empty the data directory of this node: it joins as a new one.';

/** Whether the link may lead to a process of node `uuid` other than `self`, the process that asks for admission. */
function mayLinkLeadToConflictingProcess(
  { uuid, bootNonce, link: { state } }: ConflictingProcess,
  self: Member,
): boolean {
  switch (state.kind) {
    case 'up':
      return (
        state.peer.identity === uuid &&
        state.peer.bootNonce !== self.bootNonce &&
        (bootNonce ?? state.peer.bootNonce) === state.peer.bootNonce
      );
    case 'dialing':
    case 'handshaking':
      return true;
    case 'waiting':
    case 'closed':
      return false;
  }
}
