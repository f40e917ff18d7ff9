import { COLLECTION_SUMMARY_BYTES, contentsOffset } from './page.js';

/** When the fields of a hash expire, in Unix milliseconds (docs/design/collections.md#fields-that-expire). */
export interface FieldTimes {
  readonly firstMs: number;
  /** 0 if a field never expires. */
  readonly lastMs: number;
}

export interface RootTimes extends FieldTimes {
  /** The key's own expiry, or 0. Its record has the time at which it ends. */
  readonly keyMs: number;
}

/** Follows a root's summary. As a node it has a key longer than any root, so release 0.3.0 refuses it. */
export const FIELD_TIMES_MARK = '\x02\xfe\xff\xff\xff\x0f';
export const ROOT_TIMES_BYTES = 24;

/** The earlier of two expiries, where 0 is never. Hot path. */
export function earlierExpiry(oneMs: number, otherMs: number): number {
  return oneMs === 0 || (otherMs !== 0 && otherMs < oneMs) ? otherMs : oneMs;
}

export function encodeRootTimes({ firstMs, lastMs }: FieldTimes, keyMs: number): string {
  const bytes = Buffer.allocUnsafe(ROOT_TIMES_BYTES);
  for (const [at, ms] of [firstMs, lastMs, keyMs].entries()) bytes.writeDoubleLE(ms, 8 * at);
  return FIELD_TIMES_MARK + bytes.toString('latin1');
}

/** Reads what follows the mark. */
export function readRootTimes(view: DataView, at: number): RootTimes {
  const [firstMs, lastMs, keyMs] = [0, 8, 16].map((offset) => view.getFloat64(at + offset, true));
  return { firstMs, lastMs, keyMs };
}

/** Undefined unless the root at `start` is that of a hash with a field that expires. Hot path. */
export function timesOfRoot(view: DataView, start: number): RootTimes | undefined {
  const at = contentsOffset(view, start) + COLLECTION_SUMMARY_BYTES;
  const { length } = FIELD_TIMES_MARK;
  if (at + length + ROOT_TIMES_BYTES > view.byteLength) return undefined;
  for (let byte = 0; byte < length; byte++)
    if (view.getUint8(at + byte) !== FIELD_TIMES_MARK.charCodeAt(byte)) return undefined;
  return readRootTimes(view, at + length);
}
