import type { DescMessage } from '@bufbuild/protobuf';
import { BinaryReader, WireType } from '@bufbuild/protobuf/wire';
import { Code } from '@connectrpc/connect';
import { BATCH_OPERATIONS_MAX } from '../limits.js';
import { JSON_LIMITS, readJson } from '../requests/json-text.js';
import { badRequest } from '../requests/problem.js';
import { framingError, toGrpcError, unparsableError } from './failures.js';
import { normalizeJsonTimeField } from './times.js';

// Validates requests before Connect decodes them, since decoding can inflate short entries a hundredfold.

/** Size of the prefix (a flag byte and a length) before each message, in all protocols except unary Connect. */
export const ENVELOPE_BYTES = 5;
const WITHOUT_ENVELOPE = /^application\/(?:proto|json)/i;
/** Unknown fields are skipped, since each would be kept as an object. */
export const READ_OPTIONS = { readUnknownFields: false };

/** Decodes JSON request bodies for the Connect RPC library, with the same limits and checks as the HTTP routes. */
export const jsonDecoder = {
  decode(bytes: Uint8Array): string {
    try {
      const { text, parsed } = readJson(bytes, JSON_LIMITS.fields);
      return normalizeTimes(parsed) ? JSON.stringify(parsed) : text;
    } catch (error) {
      throw toGrpcError(error);
    }
  },
};

/** Rewrites time fields in place into protobuf's JSON format. Returns whether any changed. */
function normalizeTimes(json: unknown): boolean {
  if (typeof json !== 'object' || json === null) return false;
  let isChanged = false;
  for (const [name, value] of Object.entries(json)) {
    const time = typeof value === 'string' ? normalizeJsonTimeField(name, value) : undefined;
    if (time !== undefined) Object.assign(json, { [name]: time });
    if (normalizeTimes(value) || (time !== undefined && time !== value)) isChanged = true;
  }
  return isChanged;
}

/** The message in the body of a call. Throws ConnectError unless there is exactly one, whole and without compression. Hot path. */
export function onlyMessageOf(body: Buffer, contentType: string): Buffer {
  if (WITHOUT_ENVELOPE.test(contentType)) return body;
  const end = body.length < ENVELOPE_BYTES ? ENVELOPE_BYTES : ENVELOPE_BYTES + body.readUInt32BE(1);
  if (body.length === 0 || body.length > end) throw framingError(Code.Unimplemented, 'This call takes one message.');
  if (body.length < end) throw framingError(Code.Internal, 'The message is cut short.');
  if (body[0] !== 0) throw framingError(Code.Internal, 'The message has a flag, and the call names no compression.');
  return body.subarray(ENVELOPE_BYTES);
}

/** Throws if the message of a GetMany or SetMany has too many entries. `readJson` counts those in JSON. */
export function checkBatch(message: Uint8Array, contentType: string, schema: DescMessage): void {
  if (/^application\/(?:[\w-]+\+)?json/i.test(contentType)) return;
  if (countBatchEntries(message, schema) > BATCH_OPERATIONS_MAX)
    throw badRequest(`A call has at most ${BATCH_OPERATIONS_MAX} keys.`);
}

/**
 * Counts the entries of an encoded batch message without decoding it, and stops once over the limit. Assumes that the
 * message has one repeated field and otherwise only enums.
 */
function countBatchEntries(message: Uint8Array, { fields }: DescMessage): number {
  const reader = new BinaryReader(message);
  let entries = 0;
  try {
    while (reader.pos < reader.len && entries <= BATCH_OPERATIONS_MAX) {
      const [field, wireType] = reader.tag();
      // Skip a known field by its declared type, as the decoder does, or the two would count different entries.
      const declared = fields.find(({ number }) => number === field);
      const isEntry = declared?.fieldKind === 'list';
      if (isEntry) entries++;
      reader.skip(declared === undefined ? wireType : isEntry ? WireType.LengthDelimited : WireType.Varint, field);
    }
  } catch {
    throw unparsableError();
  }
  return entries;
}
