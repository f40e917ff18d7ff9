import type { ClientHandshakeResult, MemDbError } from '@memdb/protocol';
import { formatAddress, parseAddress } from '../../ports/address.js';
import type { Address } from '../../ports/transport.js';
import { LinkWatch } from '../links/link-watch.js';
import { compareStarts, type Member } from '../links/member.js';
import { PeerLink, type PeerLinkContext, type PeerLinkEvents } from '../links/peer-link.js';

/** A member of the topology. */
export interface Place {
  readonly number: number;
  readonly uuid: string;
  /** Its "host:port" as recorded in the epoch. */
  readonly address: string;
}

export interface MemberLinksOptions {
  readonly context: PeerLinkContext;
  /** Number of this node. */
  readonly self: number;
  /** Gossip's entry for a node. */
  readonly memberOf: (uuid: string) => Member | undefined;
  /** `onUp` and `onDown` are called when a link starts and stops being usable for data. */
  readonly events: PeerLinkEvents;
  /** Called after the handshake, before the link is known to be usable for data. */
  readonly onLinked: (link: PeerLink) => void;
  /** Called when a connection ends, usable or not. `uuid` is undefined if the node is no longer a member. */
  readonly onLost: (link: PeerLink, uuid: string | undefined) => void;
  readonly onRefused: (link: PeerLink, error: MemDbError, peer: ClientHandshakeResult | undefined) => void;
  readonly onLiveness: (number: number, reachable: boolean) => void;
}

/**
 * Keeps a link to every member of the topology, and tracks which members are reachable. A link is usable for data once
 * gossip knows the peer's current run, which proves that this run was admitted.
 */
export class MemberLinks {
  /** By member number; holes where there is no member, or it is this node. Indexed on hot paths. */
  readonly links: (PeerLink | undefined)[] = [];
  readonly #options: MemberLinksOptions;
  readonly #watch: LinkWatch = new LinkWatch();
  readonly #places: Map<number, Place> = new Map();
  readonly #numbers: Map<string, number> = new Map();
  readonly #reachable: boolean[] = [];
  /** By UUID: the address that a restarted member gave in its handshake, until gossip knows of the restart. */
  readonly #hints: Map<string, string> = new Map();
  /** Dial attempts per member since it was last reached or its address changed. */
  readonly #dials: Map<number, number> = new Map();

  constructor(options: MemberLinksOptions) {
    this.#options = options;
    this.#reachable[options.self] = true;
  }

  /** Members of the topology, in the order of the epoch. */
  get places(): Iterable<Place> {
    return this.#places.values();
  }

  /** Number of the member with that UUID; 0 for a non-member. */
  numberOf(uuid: string): number {
    return this.#numbers.get(uuid) ?? 0;
  }

  /** Whether the links to all members are usable. */
  get isComplete(): boolean {
    return this.links.every((link) => link === undefined || link.generation !== 0);
  }

  /** Whether a request sent to this member now is likely to be answered. Always true for this node. Hot. */
  reachable(number: number): boolean {
    return this.#reachable[number] === true;
  }

  /** Whether a member answers at that address. */
  isTaken(address: string): boolean {
    return this.links.some((link) => link?.isUp === true && formatAddress(link.address) === address);
  }

  /** Sets the members and dials the new ones. `letGo` must be called afterwards. */
  setPlaces(places: readonly Place[]): void {
    this.#places.clear();
    this.#numbers.clear();
    for (const place of places) {
      this.#places.set(place.number, place);
      this.#numbers.set(place.uuid, place.number);
    }
    for (const { number } of places) {
      if (number !== this.#options.self && this.links[number] === undefined) this.#reach(number);
    }
  }

  /** Closes the links to nodes that are no longer members. */
  letGo(): void {
    for (const [number, link] of this.links.entries()) {
      if (link === undefined || this.#places.has(number)) continue;
      link.close();
      this.links[number] = undefined;
    }
  }

  /** Sends what is buffered in each link, and closes it. */
  stop(): void {
    for (const link of this.links) link?.end();
  }

  /** Notes an address that a member gave in its handshake and gossip does not know yet. */
  onHint(uuid: string, address: string): void {
    this.#hints.set(uuid, address);
    this.#dialAnew(this.numberOf(uuid));
  }

  /** Called when gossip's entry for a member has changed. */
  onChanged(member: Member, before: Member | undefined): void {
    const { uuid, claim, profile } = member;
    const number = this.numberOf(uuid);
    const isOtherStart = before === undefined || compareStarts(member, before) !== 0;
    if (isOtherStart) this.#hints.delete(uuid);
    const link = this.links[number];
    if (isOtherStart || profile.address !== before.profile.address) this.#dialAnew(number);
    else if (claim !== before.claim) {
      if (claim.state === 'alive') link?.hurry();
      // Another member reports it as not answering, so check now.
      else if (link?.isUp === true) link.question();
    }
    this.settle(number);
  }

  /** Marks a member's link as usable if it qualifies. Called whenever the link or the member's entry changes. */
  settle(number: number): void {
    const link = this.links[number];
    const peer = link?.peer;
    const held = peer === undefined ? undefined : this.#options.memberOf(peer.identity);
    if (link === undefined || peer === undefined || held === undefined) return;
    if (link.generation !== 0 || compareStarts(held, peer) !== 0) return;
    link.generation = peer.generation;
    this.#options.events.onUp(link, peer);
    this.#setReachable(number, !this.#watch.isSilent(link));
  }

  /** Called every `TICK_MS`. */
  tick(nowMs: number): void {
    this.#watch.tick(nowMs, this.links, (link) => this.#onSilence(link, nowMs));
  }

  #reach(number: number): void {
    const { context, events, onLinked, onRefused, onLost } = this.#options;
    const link = new PeerLink(number, () => this.#whereIs(number), context, {
      onUp: (link, peer) => {
        if (this.numberOf(peer.identity) !== number) {
          link.reset(`another node (${peer.identity}) answers at ${formatAddress(link.address)}`);
          return;
        }
        this.#dials.delete(number);
        onLinked(link);
        this.settle(number);
      },
      onDown: (link, reason) => {
        this.#watch.forget(link);
        if (link.generation !== 0) {
          link.generation = 0;
          events.onDown(link, reason);
          this.#setReachable(number, false);
        }
        onLost(link, this.#places.get(number)?.uuid);
      },
      onRefused,
      onFrame: events.onFrame,
    });
    this.links[number] = link;
    link.open();
  }

  /** The address to dial next. Attempts rotate through the hint, gossip's address and the epoch's. */
  #whereIs(number: number): Address {
    const place = this.#places.get(number);
    if (place === undefined) throw new Error(`there is no member ${number} to dial`);
    const heard = this.#options.memberOf(place.uuid)?.profile.address;
    const hint = this.#hints.get(place.uuid);
    const candidates = [...new Set([hint, heard, place.address].filter((address) => address !== undefined))];
    const turn = this.#dials.get(number) ?? 0;
    this.#dials.set(number, turn + 1);
    return parseAddress(candidates[turn % candidates.length]);
  }

  #dialAnew(number: number): void {
    this.#dials.delete(number);
    this.links[number]?.hurry();
  }

  #onSilence(link: PeerLink, nowMs: number): void {
    const { telemetry } = this.#options.context;
    if (link.generation === 0) return;
    const isSilent = this.#watch.isSilent(link);
    if (isSilent) {
      telemetry.log('warn', 'member-silent', { member: link.number, silentMs: Math.round(nowMs - link.heardMs) });
    } else telemetry.log('info', 'member-answers-again', { member: link.number });
    this.#setReachable(link.number, !isSilent);
  }

  #setReachable(number: number, reachable: boolean): void {
    this.#reachable[number] = reachable;
    this.#options.onLiveness(number, reachable);
  }
}
