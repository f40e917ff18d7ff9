import {
  decodeMembers,
  decodeRelay,
  decodeRelayed,
  encodeMembers,
  encodeRelay,
  encodeRelayed,
  Flag,
  FRAME_HEADER_BYTES,
  frameCorrelation,
  frameFlags,
  frameOpcode,
  Opcode,
  ProtocolError,
} from '@memdb/protocol';
import type { Random } from '../../ports/random.js';
import type { Counter, Telemetry } from '../../ports/telemetry.js';
import { MEMBER_STATES, type Member } from '../links/member.js';
import type { PeerLink } from '../links/peer-link.js';
import type { PeerRequest } from '../links/peer-request.js';
import type { SwimMessage } from './message.js';
import { Swim, type SwimCounts } from './swim.js';

export interface GossipOptions {
  /** This node's own gossip entry at startup. */
  readonly self: Member;
  readonly random: Random;
  readonly telemetry: Telemetry;
  /** Whether a member must stay in the member list however long it has been dead, as nodes in the topology must. */
  readonly isKept: (uuid: string) => boolean;
  /** An open link to a member. If there is none, the message is dropped like a lost datagram. */
  readonly linkTo: (uuid: string) => PeerLink | undefined;
  readonly onChanged: (member: Member, before: Member | undefined) => void;
  /** Called when gossip reports that a newer process was started with this node's identity. */
  readonly onSuperseded: (by: Member) => void;
}

const OPCODE_BY_MESSAGE_KIND = { ping: Opcode.gossipPing, relay: Opcode.gossipRelay, exchange: Opcode.gossipExchange };
type SwimRequest = SwimMessage & { readonly kind: keyof typeof OPCODE_BY_MESSAGE_KIND };

/** Metric names for the counters of `Swim`. */
const COUNTER_METRICS: Readonly<Record<keyof SwimCounts, readonly [name: string, help: string]>> = {
  probes: ['gossip_probes_total', 'Gossip probes sent.'],
  probesFailed: ['gossip_probes_failed_total', 'Probes that got no direct or indirect answer.'],
  relaysAsked: ['gossip_relays_asked_total', 'Requests for an indirect probe.'],
  suspicions: ['gossip_suspicions_total', 'Members that this node was the first to suspect.'],
  refutations: ['gossip_refutations_total', 'Suspicions of this node that it refuted.'],
  deaths: ['gossip_deaths_total', 'Members that this node declared dead.'],
  exchanges: ['gossip_exchanges_total', 'Full exchanges that this node began.'],
};

/**
 * Runs the `Swim` state machine and carries its messages over peer links. It stays silent until the node is admitted
 * (`AdmissionClient`), because peers accept any run of a node that gossips as the valid one.
 */
export class Gossip {
  readonly swim: Swim;
  /** Whether this node gossips. False until a majority of the voters has admitted it after its start. */
  isActive = false;
  readonly #options: GossipOptions;
  /** The request that the running `onRequest` call is answering. */
  #currentRequest: PeerRequest | undefined;
  /** Unanswered requests for an indirect probe (SWIM ping-req), keyed by the requester's UUID and sequence number. */
  readonly #pendingIndirectProbeRequests: Map<string, PeerRequest> = new Map();
  readonly #counters: (readonly [name: keyof SwimCounts, counter: Counter])[];
  readonly #sentBytes: Counter;
  readonly #sentMessages: Counter;
  readonly #receivedBytes: Counter;
  readonly #receivedMessages: Counter;

  constructor(options: GossipOptions) {
    this.#options = options;
    const { self, random, isKept, telemetry } = options;
    this.swim = new Swim({ self, random, isKept });
    this.#counters = (Object.keys(COUNTER_METRICS) as (keyof SwimCounts)[]).map((name) => {
      return [name, telemetry.counter(...COUNTER_METRICS[name])] as const;
    });
    const help = 'of gossip, requests and replies';
    this.#sentBytes = telemetry.counter('gossip_sent_bytes_total', `Bytes ${help}.`);
    this.#sentMessages = telemetry.counter('gossip_sent_total', `Messages ${help}.`);
    this.#receivedBytes = telemetry.counter('gossip_received_bytes_total', `Bytes ${help}.`);
    this.#receivedMessages = telemetry.counter('gossip_received_total', `Messages ${help}.`);
    telemetry.gauge(
      'gossip_health',
      'Local health score of this node, from 0 (healthy) to 8. It rises while the node is too slow for its probes.',
      () => {
        return this.swim.health.score;
      },
    );
    for (const state of MEMBER_STATES) {
      const read = (): number => this.#allMembers().filter(({ claim }) => claim.state === state).length;
      telemetry.gauge('gossip_members', 'Members that gossip knows, this node included, by state.', read, { state });
    }
  }

  /** Runs gossip's probes and timeouts. Called every `TICK_MS`, or later when this node is overloaded. */
  tick(monotonicMs: number, wallMs: number): void {
    if (!this.isActive) return;
    this.swim.tick(monotonicMs, wallMs);
    this.#performSwimActions();
    for (const [name, counter] of this.#counters) counter.value = this.swim.counts[name];
  }

  /** Merges members learned outside gossip: from the log, or from the reply to an `introduce` request. */
  merge(members: readonly Member[]): void {
    this.swim.merge(members);
    this.#performSwimActions();
  }

  /** Notes that bytes of any kind arrived from a member, which counts as a sign of life. */
  onTraffic(uuid: string): void {
    if (!this.isActive) return;
    this.swim.heard(uuid);
    this.#performSwimActions();
  }

  /** Sends a peer this node's own gossip entry and the membership updates that are being spread, if the link is up. */
  sendOwnEntryAndRumors(link: PeerLink): void {
    if (this.isActive && link.peer !== undefined) {
      this.#sendRequestOnLink(link, { kind: 'ping', sequence: 0, members: this.swim.entriesFor(link.peer.identity) });
    }
  }

  exchangeWith(uuid: string): void {
    this.swim.exchangeWith(uuid);
    this.#performSwimActions();
  }

  /** Announces on these links that this node is stopping, so that no member has to suspect it. */
  leave(links: readonly PeerLink[]): void {
    this.swim.leave();
    for (const link of links) this.sendOwnEntryAndRumors(link);
  }

  /** All known members, this node included, encoded. */
  encodeAllMembers(): Uint8Array {
    return encodeMembers(this.#allMembers());
  }

  /** Handles a member's gossip request. Throws `ProtocolError` when it is malformed. */
  onRequest(from: string, request: PeerRequest, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    this.#countReceivedMessage(end - start + FRAME_HEADER_BYTES);
    const message = decodeGossipRequest(request, bytes, view, start, end);
    if (message.kind !== 'relay') assertSenderIsFirstMember(from, message.members, start);
    if (!this.isActive) {
      request.refuse('not-founded', 'this node waits to be admitted to its cluster');
      return;
    }
    if (message.kind === 'relay') {
      const name = `${from} ${request.correlation}`;
      // An earlier run of that node used the same sequence number a moment ago: each run counts from 1.
      if (this.#pendingIndirectProbeRequests.has(name)) {
        request.answer(encodeRelayed(false, []));
        return;
      }
      this.#pendingIndirectProbeRequests.set(name, request);
    }
    this.#currentRequest = request;
    this.swim.receive(from, message);
    this.#performSwimActions();
    this.#currentRequest = undefined;
  }

  /** Handles a peer's reply, if it is gossip. Throws `ProtocolError` when it is malformed. */
  onReply(link: PeerLink, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const opcode = frameOpcode(view, start);
    if (opcode !== Opcode.gossipPing && opcode !== Opcode.gossipExchange && opcode !== Opcode.gossipRelay) return;
    this.#countReceivedMessage(end - start);
    const from = link.peer?.identity;
    if ((frameFlags(view, start) & Flag.error) !== 0 || from === undefined || !this.isActive) return;
    const sequence = frameCorrelation(view, start);
    const body = start + FRAME_HEADER_BYTES;
    if (opcode === Opcode.gossipRelay) {
      const { reached, members } = decodeRelayed(bytes, view, body, end);
      this.swim.receive(from, { kind: 'relayed', sequence, reached, members });
    } else {
      const members = decodeMembers(bytes, view, body, end);
      assertSenderIsFirstMember(from, members, body);
      if (opcode === Opcode.gossipPing) this.swim.receive(from, { kind: 'ack', sequence, members });
      else this.swim.receive(from, { kind: 'exchanged', members });
    }
    this.#performSwimActions();
  }

  #performSwimActions(): void {
    for (const action of this.swim.takeActions()) {
      if (action.kind === 'changed') this.#options.onChanged(action.member, action.before);
      else if (action.kind === 'superseded') this.#options.onSuperseded(action.by);
      else this.#sendSwimMessage(action.to, action.message);
    }
  }

  #sendSwimMessage(to: string, message: SwimMessage): void {
    if (!this.isActive) return;
    switch (message.kind) {
      case 'ack':
      case 'exchanged':
        this.#sendGossipReply(this.#currentRequest, encodeMembers(message.members));
        return;
      case 'relayed': {
        const name = `${to} ${message.sequence}`;
        const request = this.#pendingIndirectProbeRequests.get(name);
        this.#pendingIndirectProbeRequests.delete(name);
        this.#sendGossipReply(request, encodeRelayed(message.reached, message.members));
        return;
      }
      case 'ping':
      case 'relay':
      case 'exchange': {
        const link = this.#options.linkTo(to);
        if (link !== undefined) this.#sendRequestOnLink(link, message);
        return;
      }
    }
  }

  #sendGossipReply(request: PeerRequest | undefined, body: Uint8Array): void {
    this.#countSentMessage(body);
    request?.answer(body);
  }

  #sendRequestOnLink(link: PeerLink, message: SwimRequest): void {
    const { kind, members } = message;
    const body = kind === 'relay' ? encodeRelay(message.target, members) : encodeMembers(members);
    this.#countSentMessage(body);
    link.send(OPCODE_BY_MESSAGE_KIND[kind], body, kind === 'exchange' ? 0 : message.sequence);
  }

  #countReceivedMessage(bytes: number): void {
    this.#receivedMessages.value++;
    this.#receivedBytes.value += bytes;
  }

  #countSentMessage(body: Uint8Array): void {
    this.#sentMessages.value++;
    this.#sentBytes.value += FRAME_HEADER_BYTES + body.length;
  }

  #allMembers(): Member[] {
    return [this.swim.self, ...this.swim.others.values()];
  }
}

function decodeGossipRequest(
  { opcode, correlation: sequence }: PeerRequest,
  bytes: Uint8Array,
  view: DataView,
  start: number,
  end: number,
): SwimRequest {
  if (opcode === Opcode.gossipRelay) return { kind: 'relay', sequence, ...decodeRelay(bytes, view, start, end) };
  const members = decodeMembers(bytes, view, start, end);
  return opcode === Opcode.gossipPing ? { kind: 'ping', sequence, members } : { kind: 'exchange', members };
}

/** Throws unless the message's first member, its sender, is the node that authenticated the connection. */
function assertSenderIsFirstMember(from: string, members: readonly Member[], at: number): void {
  if (members[0]?.uuid === from) return;
  throw new ProtocolError('bad-request', at, `${from} speaks for ${members[0]?.uuid ?? 'no member'}`);
}
