import { Buffer, isUtf8 } from 'node:buffer';
import type { CollectionTypeName, WatchNews } from '@memdb/protocol';
import type { Stamp } from '../request/quorum-result.js';
import { textOf } from '../request/text.js';

/** Watch event: a key has a new value. `key` and `value` are `keyBytes` and `bytes` decoded as UTF-8. */
export interface PutEvent {
  readonly kind: 'put';
  readonly key: string;
  readonly keyBytes: Uint8Array;
  readonly value: string;
  readonly bytes: Uint8Array;
  readonly collection?: undefined;
  readonly stamp: Stamp;
  /** When the value expires; undefined if it never does. */
  readonly expiresAt: Date | undefined;
  /** The resume token: pass it as `from` to `db.watch` to resume after this event. */
  readonly token: string;
  /** Only in the watch of a space: with this event, all that the watch has reported is a state which the space had. */
  readonly isWhole?: true;
}

/** Watch event, only with the option `collections`: a key holds a hash, set, sorted set or list that was written. */
export interface CollectionEvent extends Omit<PutEvent, 'value' | 'bytes' | 'collection'> {
  readonly collection: CollectionTypeName;
  readonly value: undefined;
  readonly bytes: undefined;
}

/** Watch event, without the option `collections`: a key holds a collection that was written, and so has no value. */
export interface CollectionNotice extends Omit<CollectionEvent, 'kind'> {
  readonly kind: 'collection';
}

/** Watch event: a key was deleted or has expired. `expiresAt` is set if the watch saw its value expire. */
export interface DeleteEvent extends Omit<PutEvent, 'kind' | 'value' | 'bytes'> {
  readonly kind: 'delete';
  readonly value: undefined;
  readonly bytes: undefined;
}

/**
 * A watch event that marks the start or end of a full resynchronization. `gap`: changes may have been missed, and a
 * `put` for every existing key follows. `synced`: that listing is complete, so a key that has had no event since the
 * gap does not exist.
 */
export interface MarkEvent extends Partial<Record<Exclude<keyof PutEvent, 'kind' | 'token' | 'isWhole'>, undefined>> {
  readonly kind: 'gap' | 'synced';
  readonly isWhole?: true;
  readonly token: string;
}

export type WatchEvent = PutEvent | DeleteEvent | CollectionNotice | MarkEvent;

export function toWatchEvent(news: WatchNews): WatchEvent | CollectionEvent {
  if (!('key' in news)) return news;
  return news.isWhole ? { ...eventOfKey(news), isWhole: true } : eventOfKey(news);
}

function eventOfKey(news: Extract<WatchNews, { key: unknown }>): WatchEvent | CollectionEvent {
  const { key: keyBytes, value: bytes, collection, stamp, expiresAtMs, token } = news;
  const key = textOf(keyBytes);
  const expiresAt = expiresAtMs === 0 ? undefined : new Date(expiresAtMs);
  if (collection !== undefined) {
    const event = { key, keyBytes, value: undefined, bytes: undefined, collection, stamp, expiresAt, token };
    return news.kind === 'put' ? { kind: 'put', ...event } : { kind: 'collection', ...event };
  }
  if (bytes === undefined) return { kind: 'delete', key, keyBytes, value: undefined, bytes, stamp, expiresAt, token };
  return { kind: 'put', key, keyBytes, value: textOf(bytes), bytes, stamp, expiresAt, token };
}

/** Converts a watch event to the JSON of `memdb watch --json` and `/v1/watch`. Binary data is put in base64 fields. */
export function jsonOfEvent(
  event: WatchEvent | CollectionEvent,
): Record<string, string | true | null | { counter: number; node: number }> {
  const { kind, key, keyBytes, value, bytes, collection, stamp, expiresAt, token, isWhole } = event;
  if (key === undefined) return { kind, token, ...(isWhole && { isWhole }) };
  return {
    kind,
    ...jsonField('key', key, keyBytes),
    ...(value === undefined ? {} : jsonField('value', value, bytes)),
    ...(collection === undefined ? {} : { collection }),
    stamp,
    expiresAt: expiresAt?.toISOString() ?? null,
    token,
    ...(isWhole && { isWhole }),
  };
}

/** A field with the text, or one whose name ends in `Base64` if the bytes are no UTF-8. */
export function jsonField(name: string, text: string, bytes: Uint8Array): Record<string, string> {
  return isUtf8(bytes) ? { [name]: text } : { [`${name}Base64`]: Buffer.from(bytes).toString('base64') };
}
