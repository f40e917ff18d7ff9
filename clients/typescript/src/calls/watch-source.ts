import type { WatchReply, WatchRequest } from '@memdb/protocol';
import { decodeWatchReply, encodeWatchRequest, Opcode, WATCH_DUE_BYTES } from '@memdb/protocol';
import type { CallContext } from '../request/call-context.js';
import type { ReadBody } from '../request/request.js';

/** Sends a long poll to the watch's node. */
export type SendPoll = <Result>(opcode: Opcode, body: Uint8Array, read: ReadBody<Result>) => Promise<Result>;

/** Fetches the next reply of a watch. After a failure it is called again with the same token. `context` is for other requests. */
export interface WatchSource {
  (request: WatchRequest, send: SendPoll, context: CallContext): Promise<WatchReply>;
  /** Frees what a node keeps for the next reply. */
  readonly close?: () => void;
}

/** The source for keys and counters under their stored names. */
export const pollLogs: WatchSource = (request, send) =>
  send(Opcode.watch, encodeWatchRequest(request), decodeWatchReply);

/** Like `pollLogs`, under other names. `shown` returns undefined for a key that is left out. */
export function pollLogsAs(
  stored: (name: Uint8Array) => Uint8Array,
  shown: (key: Uint8Array) => Uint8Array | undefined,
): WatchSource {
  return async (request, send, context) => {
    // The stored names are longer, and those that do not fit are still due at the next poll.
    let bytes = 0;
    const due = request.due.map(stored).filter(({ length }) => {
      bytes += length;
      return bytes - length <= WATCH_DUE_BYTES;
    });
    const reply = await pollLogs({ ...request, prefix: stored(request.prefix), due }, send, context);
    const versions = reply.versions.flatMap((version) => {
      const key = shown(version.key);
      return key === undefined ? [] : { ...version, key };
    });
    return { ...reply, versions };
  };
}
