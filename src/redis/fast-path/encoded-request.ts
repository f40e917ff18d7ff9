import { copyBytes, OutgoingBuffer } from '@memdb/protocol';
import type { Words } from '../commands/core/arguments.js';
import { type RespRequest, WORDS_PER_TURN_MAX } from '../endpoint/resp-reader.js';
import { appendCommands } from '../proposer/sent-commands.js';

/** Turns a request into the commands of a `query` or `execute`, without making strings of its words. Hot path. */

/** The RESP version, and the number of words. */
const HEADER_BYTES = 5;

/** Encodes a turn's share of a request with very many words in advance, and returns whether that is done. */
export function encodeSome(request: RespRequest): boolean {
  const { count, starts, lengths, encodedWords } = request;
  if (count <= WORDS_PER_TURN_MAX || encodedWords === count) return true;
  if (request.encoded === undefined) {
    request.encoded = new OutgoingBuffer();
    // It never grows then, since RESP takes more bytes for each word.
    request.encoded.reserve(HEADER_BYTES + 4 + starts[count - 1] + lengths[count - 1] - starts[0]);
    request.encoded.end = HEADER_BYTES;
  }
  request.encodedWords = Math.min(count, encodedWords + WORDS_PER_TURN_MAX);
  appendWords(request.encoded, request, encodedWords, request.encodedWords);
  return false;
}

/** A buffer with nothing but the request: the empty `out`, or what `encodeSome` has made. */
export function encodedRequest(out: OutgoingBuffer, request: RespRequest, version: number): OutgoingBuffer {
  if (request.encoded === undefined) appendRequest(out, request, version);
  else writeHeader(request.encoded, 0, version, request.count);
  return request.encoded ?? out;
}

/** `head` replaces the request's first words. */
export function appendRequest(out: OutgoingBuffer, request: RespRequest, version: number, head?: Words): void {
  const { count, lengths, encoded } = request;
  const start = out.end;
  const first = head?.length ?? 0;
  if (head === undefined) out.reserve(HEADER_BYTES);
  else appendCommands(out, [head], version);
  writeHeader(out, start, version, count);
  if (encoded === undefined) appendWords(out, request, first, count);
  else {
    const from = lengths.subarray(0, first).reduce((at, length) => at + 4 + length, HEADER_BYTES);
    out.appendRange(encoded.bytes, encoded.view, from, encoded.end - from);
  }
}

function writeHeader({ bytes, view }: OutgoingBuffer, at: number, version: number, words: number): void {
  bytes[at] = version;
  view.setUint32(at + 1, words, true);
}

function appendWords(
  out: OutgoingBuffer,
  { bytes, view, starts, lengths }: RespRequest,
  from: number,
  to: number,
): void {
  let size = 0;
  for (let word = from; word < to; word++) size += 4 + lengths[word];
  let at = out.reserve(size);
  for (let word = from; word < to; word++) {
    out.view.setUint32(at, lengths[word], true);
    copyBytes(out.bytes, out.view, at + 4, bytes, view, starts[word], lengths[word]);
    at += 4 + lengths[word];
  }
}
