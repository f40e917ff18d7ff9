import { keyHash, textBytes, viewOf } from '@memdb/protocol';
import { THRESHOLDS } from '../cluster/health/thresholds.js';
import { TopicKind } from './interests.js';

const SLOTS = 4096;
/** A link that is silent for longer ends, and its subscribers are then told of a gap anyway. */
const RECENT_MS: number = 2 * THRESHOLDS.redialAfterMs;

const slotOf = (channel: Uint8Array): number => keyHash(channel, viewOf(channel), 0, channel.length, 0) & (SLOTS - 1);

/** When this node last published on each channel. Channels share slots, so a time may be too late, but never too early. */
export class RecentChannels {
  #publishedMs: Float64Array | undefined;
  #lastMs: number = Number.NEGATIVE_INFINITY;

  /** Hot path. */
  onPublished(channel: Uint8Array, nowMs: number): void {
    this.#publishedMs ??= new Float64Array(SLOTS).fill(Number.NEGATIVE_INFINITY);
    this.#publishedMs[slotOf(channel)] = this.#lastMs = nowMs;
  }

  /** How long ago a message was published that a topic may match; undefined if none was lately. A pattern may match any. */
  ageMsOf(topic: string, nowMs: number): number | undefined {
    const isChannel = topic.startsWith(TopicKind.channel) || topic.startsWith(TopicKind.shard);
    if (this.#publishedMs === undefined || !(isChannel || topic.startsWith(TopicKind.pattern))) return undefined;
    const ageMs = nowMs - (isChannel ? this.#publishedMs[slotOf(textBytes(topic.slice(1)))] : this.#lastMs);
    return ageMs < RECENT_MS ? Math.floor(ageMs) : undefined;
  }
}
