import { BodyReader } from './body-reader.js';
import { ownCopy } from './bytes.js';
import { type MemDbError, ProtocolError } from './errors.js';
import { FRAME_HEADER_BYTES } from './frame.js';
import { BATCH_ITEMS_MAX } from './limits.js';
import { keyHoldsLockError } from './lock-line.js';
import { Opcode } from './opcodes.js';
import type { WireStamp } from './stamp.js';

/** The result for one key of a batch. A getMany yields `value`, `absent` or `error`; a setMany or deleteMany `stored` or `error`. */
export type BatchItem<Value = Uint8Array> =
  | { readonly kind: 'value'; readonly stamp: WireStamp; readonly bytes: Value }
  | { readonly kind: 'stored'; readonly stamp: WireStamp }
  | { readonly kind: 'absent'; readonly stamp: WireStamp }
  | { readonly kind: 'error'; readonly error: MemDbError };

const ITEM_KIND_OK = 0;
const ITEM_KIND_ABSENT = 1;
const ITEM_KIND_ERROR = 2;

type ReadValue<Value> = (bytes: Uint8Array, start: number, end: number) => Value;

/** Reads the batch reply `[frame, end)`. Values are copied by default. Throws ProtocolError. */
export function decodeBatchReply<Value = Uint8Array>(
  bytes: Uint8Array,
  view: DataView,
  frame: number,
  end: number,
  opcode: number,
  readValue: ReadValue<Value> = ownCopy as ReadValue<Value>,
): BatchItem<Value>[] {
  if (end - frame < FRAME_HEADER_BYTES) throw new ProtocolError('bad-request', frame, 'batch reply is cut');
  const reader = new BodyReader('batch reply', bytes, view, frame + FRAME_HEADER_BYTES, end);
  const count = reader.u16('number of items');
  reader.zeros(2);
  if (count > BATCH_ITEMS_MAX) reader.fail(`${count} items, at most ${BATCH_ITEMS_MAX} are accepted`);
  const items: BatchItem<Value>[] = [];
  for (let index = 0; index < count; index++) items.push(readItem(reader, bytes, opcode, readValue));
  reader.finish();
  return items;
}

function readItem<Value>(
  reader: BodyReader,
  bytes: Uint8Array,
  opcode: number,
  readValue: ReadValue<Value>,
): BatchItem<Value> {
  const kind = reader.u8('kind of an item');
  reader.zeros(3);
  switch (kind) {
    case ITEM_KIND_OK: {
      const stamp = reader.stamp();
      if (opcode !== Opcode.getMany) return { kind: 'stored', stamp };
      const start = reader.skip(reader.u32('length of a value'), 'value');
      return { kind: 'value', stamp, bytes: readValue(bytes, start, reader.at) };
    }
    case ITEM_KIND_ABSENT: {
      const stamp = reader.stamp();
      return opcode === Opcode.deleteMany ? { kind: 'error', error: keyHoldsLockError() } : { kind: 'absent', stamp };
    }
    case ITEM_KIND_ERROR:
      return { kind: 'error', error: reader.error() };
    default:
      return reader.fail(`item of kind ${kind}`);
  }
}
