import type { KeyChange } from '@memdb/protocol';
import { SerialContent } from '@memdb/protocol';
import { SerialHead } from '@memdb/protocol/internal';
import type { KeyContent } from '../../../src/model/apply-change.js';
import { applyChangeInPlace } from '../../../src/model/apply-change.js';
import { Change } from '../../../src/model/change.js';
import { COLLECTION_VALUE } from '../../../src/model/page.js';
import { Span } from '../../../src/model/span.js';

/** The result of applying a conditional write (a `KeyChange`) to a key. */
export type ChangeOutcome =
  | { readonly kind: 'applied'; readonly value: Uint8Array | undefined; readonly expiresAtMs: number }
  /** The condition did not hold, or the sum of an add is outside the requested bounds. */
  | { readonly kind: 'unmet' }
  | { readonly kind: 'no-number' | 'too-long' | 'wrong-type' };

const SCRATCH_PAXOS_HEADER = new SerialHead();
const SCRATCH_VALUE = new Span();
const SCRATCH_CHANGE = new Change();

/** Computes the outcome of a conditional write on a private copy of a key. */
export function applyChange(content: KeyContent, change: KeyChange, valueBytesMax: number): ChangeOutcome {
  SCRATCH_PAXOS_HEADER.content = content.value === undefined ? SerialContent.tombstone : SerialContent.value;
  SCRATCH_PAXOS_HEADER.hasRoot = content.collection !== undefined;
  SCRATCH_PAXOS_HEADER.expiresAtMs = content.expiresAtMs;
  SCRATCH_PAXOS_HEADER.stampCounter = content.stamp.counter;
  SCRATCH_PAXOS_HEADER.stampNode = content.stamp.node;
  if (content.value === undefined) SCRATCH_VALUE.clear();
  else SCRATCH_VALUE.pointToWholeArray(content.value);
  const kind = applyChangeInPlace(SCRATCH_PAXOS_HEADER, SCRATCH_VALUE, SCRATCH_CHANGE.load(change), valueBytesMax);
  if (kind !== 'applied') return { kind };
  if (SCRATCH_PAXOS_HEADER.isCollection)
    return { kind, value: COLLECTION_VALUE, expiresAtMs: SCRATCH_PAXOS_HEADER.expiresAtMs };
  const value = SCRATCH_PAXOS_HEADER.content !== SerialContent.value ? undefined : SCRATCH_VALUE.copy();
  return { kind, value, expiresAtMs: SCRATCH_PAXOS_HEADER.expiresAtMs };
}
