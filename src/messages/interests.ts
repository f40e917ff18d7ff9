import { BodyReader, byteText, type Message, OutgoingBuffer, textBytes } from '@memdb/protocol';

/**
 * What a node's clients listen to (PROTOCOL.md, "Messages"). A topic is a `TopicKind` and a name, as one text with a
 * character for each byte.
 */
export const TopicKind = {
  channel: 'c',
  pattern: 'p',
  shard: 's',
  /** The name is a key. It hears when that key may have become a list or sorted set with elements. */
  ready: 'r',
} as const;
export type TopicKind = (typeof TopicKind)[keyof typeof TopicKind];

export type MatchPattern = (pattern: Uint8Array, channel: Uint8Array) => boolean;

const INTERESTS_FRAME_BYTES: number = 1024 * 1024;

/** The topics of one node, each with its number of listeners. */
export class Interests {
  readonly counts: Map<string, number> = new Map();
  /** The names of the patterns among them, by topic. */
  readonly #patterns: Map<string, Uint8Array> = new Map();

  set(topic: string, count: number): void {
    if (count === 0) {
      this.counts.delete(topic);
      this.#patterns.delete(topic);
      return;
    }
    this.counts.set(topic, count);
    if (topic.startsWith(TopicKind.pattern)) this.#patterns.set(topic, textBytes(topic.slice(1)));
  }

  /** The topics that hear a message. `topic` is that of its channel. */
  topicsOf(topic: string, { channel }: Message, matches: MatchPattern): string[] {
    const topics = this.counts.has(topic) ? [topic] : [];
    if (!topic.startsWith(TopicKind.channel)) return topics;
    for (const [one, pattern] of this.#patterns) if (matches(pattern, channel)) topics.push(one);
    return topics;
  }

  /** The bodies of the `interest` requests that give the counts of these topics. There is at least one. */
  encode(topics: Iterable<string>): Uint8Array[] {
    const bodies = [new OutgoingBuffer()];
    for (const topic of topics) {
      if (bodies[0].end > INTERESTS_FRAME_BYTES) bodies.unshift(new OutgoingBuffer());
      const [out] = bodies;
      const at = out.reserve(8);
      out.view.setUint32(at, this.counts.get(topic) ?? 0, true);
      out.view.setUint32(at + 4, topic.length, true);
      out.append(textBytes(topic));
    }
    return bodies.map(({ bytes, end }) => bytes.subarray(0, end));
  }

  /** Takes over the counts in such a body. Throws `ProtocolError` when it is malformed. */
  decode(bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const body = new BodyReader('interests', bytes, view, start, end);
    while (body.at < end) {
      const count = body.u32('listeners');
      this.set(byteText(body.brief(body.u32('length'), 'topic')), count);
    }
  }
}
