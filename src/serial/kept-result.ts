import { keyHash, readCounter, SerialContent, viewOf, writeCounter } from '@memdb/protocol';
import { latin1Of } from '../model/page.js';
import { Span } from '../model/span.js';
import type { ProposalDraft } from './draft.js';
import type { SerialResult } from './result.js';

/**
 * What a key keeps of the value that a client's `change` has returned, to answer a repeat: a byte for the kind, the expiry as a
 * u64, and the value. Of a long value that the key still has, it keeps only a digest.
 */
const Kind = { absent: 0, value: 1, digest: 2 } as const;
const HEAD_BYTES = 9;
const SHORT_VALUE_BYTES_MAX = 128;
const DIGEST_BYTES = 8;
/** The longest value that a key keeps for a failed write after it is replaced. */
const FAILED_VALUE_BYTES_MAX = 16_384;
const SCRATCH = new Uint8Array(HEAD_BYTES + DIGEST_BYTES);
const SCRATCH_VIEW = viewOf(SCRATCH);

/** `staysInKey`: the change has left that value in the key. Hot path. */
export function encodeKeptResult({ hasValue, value, expiresAtMs }: SerialResult, staysInKey: boolean): string {
  writeCounter(SCRATCH_VIEW, 1, expiresAtMs);
  if (hasValue && staysInKey && value.length > SHORT_VALUE_BYTES_MAX) {
    SCRATCH[0] = Kind.digest;
    return latin1Of(SCRATCH, 0, HEAD_BYTES) + digestOf(value);
  }
  SCRATCH[0] = hasValue ? Kind.value : Kind.absent;
  return latin1Of(SCRATCH, 0, HEAD_BYTES) + (hasValue ? textOf(value) : '');
}

/** Replaces the digests of the key's value by that value, before a write takes it away. */
export function keepValueOfDigests(draft: ProposalDraft): void {
  const { remembered, value } = draft;
  let digest: string | undefined;
  let text: string | undefined;
  for (let index = 0; index < remembered.count && hasString(draft); index++) {
    const kept = remembered.replies?.[index];
    if (typeof kept !== 'string' || kept.length !== SCRATCH.length || kept.charCodeAt(0) !== Kind.digest) continue;
    digest ??= digestOf(value);
    // Hundreds of comparisons may have failed on one long value.
    if (!kept.endsWith(digest) || (value.length > FAILED_VALUE_BYTES_MAX && !remembered.isAppliedAt(index))) continue;
    text ??= textOf(value);
    remembered.setReply(index, String.fromCharCode(Kind.value) + kept.slice(1, HEAD_BYTES) + text);
  }
}

/** Gives `result` the value that was kept. False if that is no longer known. */
export function restoreKeptResult(kept: Uint8Array, draft: ProposalDraft, result: SerialResult): boolean {
  const expiresAtMs = readCounter(viewOf(kept), 1);
  if (kept[0] === Kind.value) result.setValue(new Span().pointToWholeArray(kept.subarray(HEAD_BYTES)), expiresAtMs);
  if (kept[0] !== Kind.digest) return true;
  if (!hasString(draft) || latin1Of(kept, HEAD_BYTES, kept.length) !== digestOf(draft.value)) return false;
  draft.copyValueToResult(result);
  result.expiresAtMs = expiresAtMs;
  return true;
}

function hasString({ head }: ProposalDraft): boolean {
  return head.content === SerialContent.value && !head.isCollection;
}

function textOf({ bytes, start, length }: Span): string {
  return latin1Of(bytes, start, start + length);
}

function digestOf({ bytes, view, start, length }: Span): string {
  SCRATCH_VIEW.setUint32(HEAD_BYTES, keyHash(bytes, view, start, length, 1), true);
  SCRATCH_VIEW.setUint32(HEAD_BYTES + 4, keyHash(bytes, view, start, length, 2), true);
  return latin1Of(SCRATCH, HEAD_BYTES, SCRATCH.length);
}
