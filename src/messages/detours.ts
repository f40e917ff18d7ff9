import { Opcode, viewOf } from '@memdb/protocol';
import type { Health } from '../cluster/health/health.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import type { Random } from '../ports/random.js';
import type { Telemetry } from '../ports/telemetry.js';
import type { Timer, Timers } from '../ports/timers.js';
import type { Broker } from './broker.js';
import type { Packet } from './detour-ends.js';
import { decodePacket, PacketKind, PublisherEnd, SubscriberEnd } from './detour-ends.js';

export interface DetoursOptions {
  readonly self: number;
  readonly generation: number;
  readonly broker: Broker;
  readonly links: readonly (PeerLink | undefined)[];
  readonly reachable: (member: number) => boolean;
  readonly health: Pick<Health, 'callerOf'>;
  readonly timers: Timers;
  readonly random: Random;
  readonly telemetry: Telemetry;
  readonly uuidOf: (member: number) => string;
  /** Whether the node serves, in a format that has detours. */
  readonly isEnabled: () => boolean;
}

const TICK_MS = 200;
/** For how long a new detour may stay silent, and one that has answered. */
const [UNANSWERED_TICKS_MAX, SILENT_TICKS_MAX] = [4, 15];
/** A peer that has merely restarted is dialled again before it has answered this often. */
const ANSWERS_OF_CUT_LINK = 8;

/**
 * Carries subscriptions and messages through a neighbour while a link is cut (docs/design/messages.md#detours). One neighbour is
 * enough, since a node publishes and subscribes only while it has links to a majority.
 */
export class Detours {
  readonly #options: DetoursOptions;
  /** Both by the member at the other end. */
  readonly #subscribing: Map<number, SubscriberEnd> = new Map();
  readonly #publishing: Map<number, PublisherEnd> = new Map();
  readonly #measured: Set<number> = new Set();
  #timer: Timer;

  constructor(options: DetoursOptions) {
    this.#options = options;
    this.#timer = options.timers.start(0, this.#tick);
  }

  /** Call before the broker gets a member's link, and after it has lost it. */
  onLinkChanged({ number, generation }: PeerLink): void {
    if (generation === 0) this.#useIfCut(number);
    else this.#close(number);
  }

  /** Throws `ProtocolError`. */
  onPacket(neighbour: number, bytes: Uint8Array): void {
    const packet = decodePacket(bytes);
    if (!this.#options.isEnabled()) return;
    if (packet.to !== this.#options.self) this.#transmit(packet.to, bytes);
    else if (packet.kind <= PacketKind.interest) this.#onRequest(neighbour, packet);
    else this.#onReply(packet);
  }

  stop(): void {
    this.#options.timers.stop(this.#timer);
  }

  #onRequest(via: number, packet: Packet): void {
    const { broker, generation, uuidOf } = this.#options;
    const { from, to, detour, sequence, kind, number, body } = packet;
    if (sequence === 0) {
      this.#publishing.get(from)?.end();
      this.#publishing.set(from, new PublisherEnd({ from: to, to: from, via, detour }, this.#transmit));
    }
    const end = this.#publishing.get(from);
    if (end?.takes(packet) !== true) return;
    if (kind === PacketKind.probe) {
      end.confirmedBytes = number;
      end.post(PacketKind.answer, generation);
      return;
    }
    if (end.confirmedBytes === 0) broker.endSessionOf(uuidOf(from));
    broker.onPeerSubscriptions(end, number, body, viewOf(body), 0, body.length);
  }

  #onReply(packet: Packet): void {
    const { from, kind, number, body } = packet;
    const end = this.#subscribing.get(from);
    if (end?.takes(packet) !== true) return;
    if (kind === PacketKind.answer) {
      end.generation = number;
      end.answers++;
      this.#useIfCut(from);
      return;
    }
    end.receivedBytes += body.length;
    this.#options.broker.onReply(end, body, viewOf(body), 0, body.length);
  }

  #isCut(member: number): boolean {
    return (this.#subscribing.get(member)?.answers ?? 0) >= ANSWERS_OF_CUT_LINK;
  }

  #useIfCut(member: number): void {
    const { broker, links, telemetry, uuidOf } = this.#options;
    const end = this.#subscribing.get(member);
    if (end?.isInUse !== false || !this.#isCut(member) || links[member]?.generation !== 0) return;
    end.isInUse = true;
    telemetry.log('warn', 'link-cut', {
      member,
      message: `this node cannot connect to node ${member}, although that runs`,
    });
    broker.onUp(end, uuidOf(member));
  }

  #close(member: number): void {
    const end = this.#subscribing.get(member);
    this.#subscribing.delete(member);
    if (end?.isInUse === true) this.#options.broker.onDown(end);
  }

  readonly #transmit = (member: number, packet: Uint8Array): void => {
    const { links, reachable, health } = this.#options;
    if (reachable(member)) links[member]?.send(Opcode.relay, packet);
    else health.callerOf(member)?.send(Opcode.relay, packet);
  };

  /** Keeps a detour alive, or tries the next neighbour. */
  #probe(to: number): void {
    const { self, links, reachable, health, random } = this.#options;
    let end = this.#subscribing.get(to);
    if (end === undefined || ++end.silentTicks > (end.answers === 0 ? UNANSWERED_TICKS_MAX : SILENT_TICKS_MAX)) {
      const neighbours = links.flatMap((link) => (link !== undefined && reachable(link.number) ? link.number : []));
      if (health.callerOf(to) !== undefined) neighbours.push(to);
      const via = neighbours[(neighbours.indexOf(end?.route.via ?? 0) + 1) % neighbours.length] ?? to;
      this.#close(to);
      end = new SubscriberEnd({ from: self, to, via, detour: random.uint32() }, this.#transmit);
      this.#subscribing.set(to, end);
    }
    end.post(PacketKind.probe, end.receivedBytes);
  }

  #measure(member: number): void {
    const { telemetry, links } = this.#options;
    const help = '1 while this node cannot connect to this peer, although the peer answers through another node.';
    this.#measured.add(member);
    telemetry.gauge('peer_link_cut', help, () => links[member] && Number(this.#isCut(member)), { peer: `${member}` });
  }

  readonly #tick = (): void => {
    const { links, reachable, timers, isEnabled } = this.#options;
    this.#timer = timers.start(TICK_MS, this.#tick, 'tick');
    for (const [member, end] of this.#publishing)
      if (++end.silentTicks > SILENT_TICKS_MAX) {
        end.end();
        this.#publishing.delete(member);
      }
    for (const member of this.#subscribing.keys())
      if (links[member] === undefined || reachable(member)) this.#close(member);
    for (const link of links) {
      if (link === undefined) continue;
      if (!this.#measured.has(link.number)) this.#measure(link.number);
      if (!reachable(link.number) && isEnabled()) this.#probe(link.number);
    }
  };
}
