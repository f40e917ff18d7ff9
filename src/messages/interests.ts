import { BodyReader, byteText, OutgoingBuffer, textBytes } from '@memdb/protocol';
import { spaceOfName, withoutSpace } from '../model/channel-space.js';

/**
 * The kinds of things that clients subscribe to (PROTOCOL.md, "Messages"). A topic is a Latin-1 string: one of these
 * letters, followed by the name of a channel, pattern or key.
 */
export const TopicKind = {
  channel: 'c',
  pattern: 'p',
  shard: 's',
  /**
   * The topic of a blocking pop, named after its key. It fires when the key may have become a non-empty list or sorted
   * set.
   */
  ready: 'r',
  /** A blocked client's place in the lines of its keys. Nothing is sent to it. */
  waiter: 'w',
  /** The commands of all Redis clients. It has no name. */
  monitor: 'm',
} as const;
export type TopicKind = (typeof TopicKind)[keyof typeof TopicKind];

export type ChannelPatternMatcher = (pattern: string, channel: string) => boolean;

const SUBSCRIPTION_FRAME_BYTES: number = 1024 * 1024;

/** The pub/sub subscriptions of one node: its topics, each with its number of subscribers. */
export class Interests {
  readonly counts: Map<string, number> = new Map();
  /** The channel space and the glob pattern of each pattern subscription, by topic. */
  readonly #patterns: Map<string, { readonly space: number; readonly pattern: string }> = new Map();

  set(topic: string, count: number): void {
    if (count === 0) {
      this.counts.delete(topic);
      this.#patterns.delete(topic);
      return;
    }
    this.counts.set(topic, count);
    if (topic.startsWith(TopicKind.pattern))
      this.#patterns.set(topic, { space: spaceOfName(topic.slice(1)), pattern: withoutSpace(topic.slice(1)) });
  }

  /** The subscribed topics that match a message: `topic`, which is that of its channel, and any matching patterns. */
  topicsMatchingMessage(topic: string, matches: ChannelPatternMatcher): string[] {
    const topics = this.counts.has(topic) ? [topic] : [];
    if (!topic.startsWith(TopicKind.channel) || this.#patterns.size === 0) return topics;
    const [ownSpace, channel] = [spaceOfName(topic.slice(1)), withoutSpace(topic.slice(1))];
    for (const [one, { space, pattern }] of this.#patterns)
      if (space === ownSpace && matches(pattern, channel)) topics.push(one);
    return topics;
  }

  /** Encodes the subscriber counts of these topics as the bodies of one or more `interest` requests. */
  encode(topics: Iterable<string>): Uint8Array[] {
    const bodies = [new OutgoingBuffer()];
    for (const topic of topics) {
      if (bodies[0].end > SUBSCRIPTION_FRAME_BYTES) bodies.unshift(new OutgoingBuffer());
      const [out] = bodies;
      const at = out.reserve(8);
      out.view.setUint32(at, this.counts.get(topic) ?? 0, true);
      out.view.setUint32(at + 4, topic.length, true);
      out.append(textBytes(topic));
    }
    return bodies.map(({ bytes, end }) => bytes.subarray(0, end));
  }

  /**
   * Applies the subscriber counts in the body of a peer's `interest` request. Throws `ProtocolError` if it is
   * malformed.
   */
  decode(
    bytes: Uint8Array,
    view: DataView,
    start: number,
    end: number,
    onTopic?: (topic: string, count: number, isNew: boolean) => void,
  ): void {
    const body = new BodyReader('interests', bytes, view, start, end);
    while (body.at < end) {
      const count = body.u32('listeners');
      const topic = byteText(body.brief(body.u32('length'), 'topic'));
      const isNew = count !== 0 && !this.counts.has(topic);
      this.set(topic, count);
      onTopic?.(topic, count, isNew);
    }
  }
}
