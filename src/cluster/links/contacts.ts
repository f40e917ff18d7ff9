import { formatAddress } from '../../ports/address.js';
import type { Address } from '../../ports/transport.js';
import { PeerLink, type PeerLinkContext, type PeerLinkEvents } from './peer-link.js';

/** Maximum number of temporary links. */
const TEMPORARY_LINKS_MAX = 8;
/** A temporary link is closed after being unused for this time. */
const LINK_IDLE_TIMEOUT_MS = 10_000;
/** A temporary link that does not connect is closed after this time, to make way for another. */
const CONNECT_TIMEOUT_MS = 3000;

interface TemporaryLink {
  readonly link: PeerLink;
  readonly sinceMs: number;
  usedMs: number;
}

/** A few temporary links to addresses that are not known to be members: seeds, and nodes that join or have gone. */
export class Contacts {
  readonly #context: PeerLinkContext;
  readonly #events: PeerLinkEvents;
  readonly #temporaryLinksByAddress: Map<string, TemporaryLink> = new Map();

  constructor(context: PeerLinkContext, events: PeerLinkEvents) {
    this.#context = context;
    this.#events = events;
  }

  /** Returns the temporary link to an address, dialing it if there is none; undefined if there are too many links. */
  dial(address: Address, nowMs: number): PeerLink | undefined {
    const name = formatAddress(address);
    const known = this.#temporaryLinksByAddress.get(name);
    if (known !== undefined) {
      known.usedMs = nowMs;
      return known.link;
    }
    if (this.#temporaryLinksByAddress.size >= TEMPORARY_LINKS_MAX) return undefined;
    const link = new PeerLink(0, () => address, this.#context, this.#events);
    this.#temporaryLinksByAddress.set(name, { link, sinceMs: nowMs, usedMs: nowMs });
    link.open();
    return link;
  }

  /** The open link to that node, at whatever address. */
  linkTo(uuid: string): PeerLink | undefined {
    for (const { link } of this.#temporaryLinksByAddress.values()) if (link.peer?.identity === uuid) return link;
    return undefined;
  }

  get links(): PeerLink[] {
    return [...this.#temporaryLinksByAddress.values()].map(({ link }) => link);
  }

  /** Closes the temporary links that failed to connect in time or are idle. */
  tick(nowMs: number): void {
    for (const [name, { link, sinceMs, usedMs }] of this.#temporaryLinksByAddress) {
      const hasTimedOut = !link.isUp && nowMs - sinceMs > CONNECT_TIMEOUT_MS;
      if (!hasTimedOut && nowMs - usedMs <= LINK_IDLE_TIMEOUT_MS) continue;
      this.#temporaryLinksByAddress.delete(name);
      link.close();
    }
  }

  stop(): void {
    for (const link of this.links) link.close();
    this.#temporaryLinksByAddress.clear();
  }
}
