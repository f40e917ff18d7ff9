import { keyHash, readCounter, SerialContent, viewOf, writeCounter } from '@memdb/protocol';
import { latin1Of } from '../model/page.js';
import { Span } from '../model/span.js';
import type { ProposalDraft } from './draft.js';
import type { SerialResult } from './result.js';

/**
 * What a key keeps of the value that a client's `change` has returned, to answer a repeat: a byte for the kind, the expiry as a
 * u64, and the value. Of a longer value it keeps a digest, which serves while the key still has that value.
 */
const Kind = { absent: 0, value: 1, digest: 2 } as const;
const HEAD_BYTES = 9;
const VALUE_BYTES_MAX = 128;
const DIGEST_BYTES = 8;
const SCRATCH = new Uint8Array(HEAD_BYTES + VALUE_BYTES_MAX);
const SCRATCH_VIEW = viewOf(SCRATCH);

/** `staysInKey`: the change has left that value in the key. Empty if nothing can be kept. Hot path. */
export function encodeKeptResult({ hasValue, value, expiresAtMs }: SerialResult, staysInKey: boolean): string {
  const isLong = hasValue && value.length > VALUE_BYTES_MAX;
  if (isLong && !staysInKey) return '';
  SCRATCH[0] = isLong ? Kind.digest : hasValue ? Kind.value : Kind.absent;
  writeCounter(SCRATCH_VIEW, 1, expiresAtMs);
  let end = HEAD_BYTES;
  if (isLong) {
    SCRATCH_VIEW.setUint32(end, hashOf(value, 1), true);
    SCRATCH_VIEW.setUint32(end + 4, hashOf(value, 2), true);
    end += DIGEST_BYTES;
  } else if (hasValue) end = value.copyTo(SCRATCH, SCRATCH_VIEW, end);
  return latin1Of(SCRATCH, 0, end);
}

/** Gives `result` the value that was kept. False if that is no longer known. */
export function restoreKeptResult(kept: Uint8Array, draft: ProposalDraft, result: SerialResult): boolean {
  const view = viewOf(kept);
  const expiresAtMs = readCounter(view, 1);
  if (kept[0] === Kind.value) result.setValue(new Span().pointToWholeArray(kept.subarray(HEAD_BYTES)), expiresAtMs);
  if (kept[0] !== Kind.digest) return true;
  const { head, value } = draft;
  const isSame =
    head.content === SerialContent.value &&
    !head.isCollection &&
    view.getUint32(HEAD_BYTES, true) === hashOf(value, 1) &&
    view.getUint32(HEAD_BYTES + 4, true) === hashOf(value, 2);
  if (!isSame) return false;
  draft.copyValueToResult(result);
  result.expiresAtMs = expiresAtMs;
  return true;
}

function hashOf({ bytes, view, start, length }: Span, seed: number): number {
  return keyHash(bytes, view, start, length, seed) >>> 0;
}
