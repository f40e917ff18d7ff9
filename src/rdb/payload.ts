import { Crc64 } from './crc64.js';
import { RdbOpcode, requireKnownVersion, VERSION_REDIS_7, VERSION_VALKEY_9 } from './format.js';
import { Input, type Reading, STARVED } from './input.js';
import { Output } from './output.js';
import { readValue, skipModuleData } from './read-value.js';
import { damaged, type ElementsValue, RdbError, type RdbValue } from './values.js';
import { hasExpiringFields, typeOf, type WritableValue, writeValue } from './write-value.js';

/** What `DUMP` and `FUNCTION DUMP` return: records of an RDB file, its version in two bytes, and a checksum. */

const FOOTER_BYTES = 10;

/** The payload has the version of Redis 7.0, or that of Valkey 9 for a hash with expiring fields. */
export function writePayload(value: WritableValue, nowMs: number): Uint8Array {
  const version = hasExpiringFields(value) ? VERSION_VALKEY_9 : VERSION_REDIS_7;
  const out = new Output();
  const type = typeOf(value, version);
  out.byte(type);
  writeValue(out, value, type, { version, nowMs });
  return withFooter(out, version);
}

/** What `FUNCTION DUMP` returns for libraries with this code. */
export function writeLibrariesPayload(codes: readonly string[]): Uint8Array {
  const out = new Output();
  for (const code of codes) {
    out.byte(RdbOpcode.library);
    out.string(code);
  }
  return withFooter(out, VERSION_REDIS_7);
}

function withFooter(out: Output, version: number): Uint8Array {
  out.integer(version, 2);
  const bytes = out.take();
  return Buffer.concat([bytes, new Crc64().add(bytes).bytes]);
}

/** Hears how a payload grows while it is read, and may throw. */
export interface PayloadGuard {
  readonly onExpanding: Input['onExpanding'];
  readonly onElements: (elements: ElementsValue['elements']) => void;
}

/** Reads a whole value. Throws RdbError. */
export function readPayload(payload: Uint8Array, guard?: PayloadGuard): RdbValue {
  const pieces = readWhole(payload, function* (input, version): Reading<RdbValue> {
    input.onExpanding = guard?.onExpanding;
    let type = input.byte();
    if (type === RdbOpcode.keyMetadata && version < VERSION_VALKEY_9) {
      for (let left = input.length(); left > 0; left--) {
        input.raw(4);
        yield* skipModuleData(input);
      }
      type = input.byte();
    }
    for (const piece of readValue(input, type, version)) {
      if (piece !== STARVED && 'elements' in piece) guard?.onElements(piece.elements);
      yield piece;
    }
  });
  const last = pieces[pieces.length - 1];
  if (last.type === 'string' || last.type === 'other') return last;
  return { ...last, elements: pieces.flatMap((piece) => (piece as ElementsValue).elements) };
}

/** Reads the code of the libraries in what `FUNCTION DUMP` returns. Throws RdbError. */
export function readLibrariesPayload(payload: Uint8Array): string[] {
  return readWhole(payload, function* (input): Reading<string> {
    while (input.unread.length > 0)
      yield input.byte() === RdbOpcode.library ? input.text() : damaged('it holds no library');
  });
}

function readWhole<Item>(payload: Uint8Array, read: (input: Input, version: number) => Reading<Item>): Item[] {
  const end = payload.length - FOOTER_BYTES;
  if (end < 0 || !new Crc64().add(payload.subarray(0, end + 2)).bytes.equals(payload.subarray(end + 2)))
    damaged('its checksum is wrong');
  const version = payload[end] + 256 * payload[end + 1];
  requireKnownVersion(version);
  const input = new Input();
  input.push(payload.subarray(0, end));
  const items: Item[] = [];
  try {
    for (const item of read(input, version)) {
      if (item === STARVED) throw item;
      items.push(item);
    }
  } catch (error) {
    throw error === STARVED ? new RdbError('is cut off, or a length is wrong') : error;
  }
  return input.unread.length === 0 ? items : damaged('it goes on after its end');
}
