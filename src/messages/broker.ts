import {
  byteText,
  decodeMessage,
  encodeMessage,
  Feature,
  FRAME_HEADER_BYTES,
  frameCorrelation,
  frameOpcode,
  type Message,
  Opcode,
} from '@memdb/protocol';
import type { PeerLink } from '../cluster/links/peer-link.js';
import type { Span } from '../model/span.js';
import type { Counter, Telemetry } from '../ports/telemetry.js';
import type { Turn } from '../ports/turn.js';
import { type Replies, type ReplyError, type ReplyTarget, refusal } from '../replies/replies.js';
import { Interests, type MatchPattern, TopicKind } from './interests.js';

export interface Listener {
  onMessage(topic: string, message: Message): void;
  /** Messages from another node may have been lost. */
  onGap(): void;
}

export interface BrokerOptions {
  readonly replies: Replies;
  readonly turn: Turn;
  readonly telemetry: Telemetry;
  readonly matches: MatchPattern;
}

/** The connection over which another node states its interests, and gets its messages. */
export interface SubscriberSession extends ReplyTarget {
  /** It grows with each connection. */
  readonly id: number;
  readonly identity: string | undefined;
}

interface Subscriber {
  readonly session: SubscriberSession;
  readonly interests: Interests;
}

/** A node to which this node states its interests. */
interface Publisher {
  /** The number of the last change of interests that it knows; -1 until it has answered on this connection. */
  known: number;
}

const NO_BYTES = new Uint8Array(0);
/** The correlation id of a `message` frame says what its body is. */
const [AS_MESSAGE, AS_READY] = [0, 1];
/** The bits of a change's number that its correlation id carries. */
const CHANGE_MASK = 0x3fffffff;
const SUBSCRIBER_NODE_BEHIND: ReplyError = refusal(
  'overloaded',
  'a node with subscribers cannot keep up, and the message was not sent; publish more slowly',
);

/**
 * Carries messages to the nodes whose clients listen to them (docs/design/messages.md). Nothing is stored.
 *
 * Invariant: once `whenKnown` has called back, a listener hears every later message of its topic, or gets `onGap`.
 */
export class Broker {
  readonly #options: BrokerOptions;
  readonly #listeners: Map<string, Set<Listener>> = new Map();
  readonly #own: Interests = new Interests();
  /** By the node's UUID. */
  readonly #subscribers: Map<string | undefined, Subscriber> = new Map();
  readonly #publishers: Map<PeerLink, Publisher> = new Map();
  /** The topics whose counts the other nodes do not have yet. They go out as change number `#changes + 1`. */
  readonly #changed: Set<string> = new Set();
  #changes = 0;
  #waiting: { readonly change: number; readonly done: () => void }[] = [];
  readonly #published: Counter;

  constructor(options: BrokerOptions) {
    this.#options = options;
    this.#published = options.telemetry.counter('messages_published_total', 'Messages that clients published here.');
  }

  listen(topic: string, listener: Listener): void {
    const listeners = this.#listeners.get(topic) ?? new Set();
    this.#listeners.set(topic, listeners.add(listener));
    this.#setCount(topic, listeners.size);
  }

  unlisten(topic: string, listener: Listener): void {
    const listeners = this.#listeners.get(topic);
    if (listeners?.delete(listener) !== true) return;
    if (listeners.size === 0) this.#listeners.delete(topic);
    this.#setCount(topic, listeners.size);
  }

  #setCount(topic: string, count: number): void {
    this.#own.set(topic, count);
    this.#changed.add(topic);
    this.#options.turn.wake();
  }

  /** Calls `done`, in a later turn or at the end of this one, once all linked nodes know the present listeners. */
  whenKnown(done: () => void): void {
    this.#waiting.push({ change: this.#changes + Number(this.#changed.size !== 0), done });
    this.#options.turn.wake();
  }

  /** The number of listeners of a topic in the whole cluster. */
  countOf(topic: string): number {
    return this.#allInterests().reduce((sum, { counts }) => sum + (counts.get(topic) ?? 0), 0);
  }

  /** The names of the topics of one kind that have a listener anywhere. */
  namesOf(kind: TopicKind): string[] {
    const topics = new Set(this.#allInterests().flatMap(({ counts }) => [...counts.keys()]));
    return [...topics].filter((topic) => topic.startsWith(kind)).map((topic) => topic.slice(1));
  }

  #allInterests(): Interests[] {
    const open = [...this.#subscribers.values()].filter(({ session }) => !session.closed);
    return [this.#own, ...open.map(({ interests }) => interests)];
  }

  /** Returns the number of subscriptions that the message was sent to. */
  publish(message: Message): number | ReplyError {
    const topic = channelTopicOf(message);
    const sessions: ReplyTarget[] = [];
    let receivers = 0;
    for (const [identity, { session, interests }] of this.#subscribers) {
      if (session.closed) this.#subscribers.delete(identity);
      const topics = session.closed ? [] : interests.topicsOf(topic, message, this.#options.matches);
      if (topics.length === 0) continue;
      if (session.saturation !== undefined) return SUBSCRIBER_NODE_BEHIND;
      sessions.push(session);
      for (const one of topics) receivers += interests.counts.get(one) ?? 0;
    }
    this.#published.value++;
    const body = sessions.length === 0 ? NO_BYTES : encodeMessage(message);
    for (const session of sessions) this.#send(session, AS_MESSAGE, body);
    return receivers + this.#deliver(topic, message);
  }

  /** Wakes the clients that wait for elements of a key. Hot path. */
  onElements(key: Span): void {
    let topic: string | undefined;
    for (const { session, interests } of this.#subscribers.values()) {
      if (interests.counts.size === 0) continue;
      topic ??= TopicKind.ready + byteText(key.subarray());
      if (interests.counts.has(topic)) this.#send(session, AS_READY, key.subarray());
    }
    if (this.#listeners.size !== 0) this.#deliverReady(key.subarray());
  }

  #send(session: ReplyTarget, form: number, body: Uint8Array): void {
    // It answers no request.
    session.inflight++;
    this.#options.replies.body(session, Opcode.message, 0, form, body);
  }

  #deliverReady(key: Uint8Array): void {
    this.#deliver(TopicKind.ready + byteText(key), { channel: key, payload: NO_BYTES, isSharded: false });
  }

  #deliver(topic: string, message: Message): number {
    let receivers = 0;
    for (const one of this.#own.topicsOf(topic, message, this.#options.matches)) {
      for (const listener of this.#listeners.get(one) ?? []) {
        listener.onMessage(one, message);
        receivers++;
      }
    }
    return receivers;
  }

  /** Handles a peer's `interest`. Throws `ProtocolError` when it is malformed. */
  onInterests(
    session: SubscriberSession,
    correlation: number,
    bytes: Uint8Array,
    view: DataView,
    start: number,
    end: number,
  ): void {
    let subscriber = this.#subscribers.get(session.identity);
    if (subscriber !== undefined && subscriber.session.id > session.id) return;
    if (subscriber?.session !== session) subscriber = { session, interests: new Interests() };
    this.#subscribers.set(session.identity, subscriber);
    subscriber.interests.decode(bytes, view, start, end);
    // Only the last frame of a change has a number, and gets an answer.
    if (correlation === 0) return;
    session.inflight++;
    this.#options.replies.body(
      session,
      Opcode.interest,
      0,
      correlation,
      Uint8Array.of(Number(this.#published.value !== 0)),
    );
  }

  onUp(link: PeerLink): void {
    if ((link.features & Feature.collections) === 0) return;
    this.#publishers.set(link, { known: -1 });
    this.#sendInterests(link, this.#own.encode(this.#own.counts.keys()));
  }

  onDown(link: PeerLink): void {
    if (!this.#publishers.delete(link)) return;
    this.#reportGap(true);
    this.#options.turn.wake();
  }

  /** Handles a frame on a link. Returns false if it is not for the broker. Throws `ProtocolError`. */
  onReply(link: PeerLink, bytes: Uint8Array, view: DataView, start: number, end: number): boolean {
    const [opcode, correlation, body] = [
      frameOpcode(view, start),
      frameCorrelation(view, start),
      start + FRAME_HEADER_BYTES,
    ];
    if (opcode === Opcode.interest) this.#onKnown(link, correlation - 1, bytes[body] !== 0);
    else if (opcode !== Opcode.message) return false;
    else if (correlation === AS_READY) this.#deliverReady(bytes.subarray(body, end));
    else {
      const message = decodeMessage(bytes, view, body, end);
      this.#deliver(channelTopicOf(message), message);
    }
    return true;
  }

  #onKnown(link: PeerLink, changeBits: number, hasPublished: boolean): void {
    const publisher = this.#publishers.get(link);
    if (publisher === undefined) return;
    // Until now that node has not known the listeners.
    if (publisher.known === -1) this.#reportGap(hasPublished);
    publisher.known = this.#changes - ((this.#changes - changeBits) & CHANGE_MASK);
    this.#options.turn.wake();
  }

  #reportGap(isOfChannels: boolean): void {
    const struck = [...this.#listeners].filter(([topic]) => isOfChannels || topic.startsWith(TopicKind.ready));
    for (const listener of new Set(struck.flatMap(([, listeners]) => [...listeners]))) listener.onGap();
  }

  #sendInterests(link: PeerLink, bodies: readonly Uint8Array[]): void {
    for (const [at, body] of bodies.entries())
      link.send(Opcode.interest, body, at === bodies.length - 1 ? 1 + (this.#changes & CHANGE_MASK) : 0);
  }

  /** Sends the changed interests, and confirms those that all nodes know. Called at the end of each turn. */
  flush(): void {
    if (this.#changed.size !== 0) {
      this.#changes++;
      const bodies = this.#publishers.size === 0 ? [] : this.#own.encode(this.#changed);
      this.#changed.clear();
      for (const link of this.#publishers.keys()) this.#sendInterests(link, bodies);
    }
    if (this.#waiting.length === 0) return;
    const known = Math.min(this.#changes, ...[...this.#publishers.values()].map((publisher) => publisher.known));
    const confirmed = this.#waiting.filter(({ change }) => change <= known);
    if (confirmed.length !== 0) this.#waiting = this.#waiting.slice(confirmed.length);
    for (const { done } of confirmed) done();
  }
}

function channelTopicOf({ channel, isSharded }: Message): string {
  return (isSharded ? TopicKind.shard : TopicKind.channel) + byteText(channel);
}
