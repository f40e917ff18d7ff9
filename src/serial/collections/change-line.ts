import { capabilitiesOf, claimIn, databaseAt, endsLikeClaim, SerialContent } from '@memdb/protocol';
import { editLine, editLoneTicket } from '../../model/edit-line.js';
import { expiryAfter } from '../../model/record.js';
import type { Span } from '../../model/span.js';
import type { ProposalDraft } from '../draft.js';
import type { SerialOperation } from '../operation.js';
import type { ResultKind } from '../result.js';
import type { Progress } from '../state-machine.js';
import type { ProposalCommandRunner } from './commands.js';

/** For parsing a line and writing it anew. So the edits of a long line share turns with other work, as commands do. */
const FUEL_PER_BYTE = 2;
/** A full node grants a lock as it lets a queue drain, since the holder may be about to free room. */
const LOCK_WRITER = { isDraining: true } as const;

type Limits = Pick<ProposalCommandRunner, 'growth' | 'pages' | 'isTurnOver'>;

interface Times {
  readonly turn: { readonly beginMs: number };
  readonly sets: { readonly format: number };
}

/** Applies a `change` that edits a lock to the draft, and sets the kind of its result. Hot path. */
export function changeLine(draft: ProposalDraft, operation: SerialOperation, limits: Limits, times: Times): Progress {
  const { result, change } = operation;
  if (draft.head.isCollection) {
    result.kind = 'wrong-type';
    return 'done';
  }
  const value = draft.hasValue ? draft.value : undefined;
  let line: Span | ResultKind | undefined = editLoneTicket(value, change.value);
  if (line === undefined) {
    if (limits.isTurnOver) return 'later';
    limits.pages.work.spent += FUEL_PER_BYTE * ((value?.length ?? 0) + change.value.length);
    line = editLine(value, change.value, times.turn.beginMs);
  }
  result.kind =
    typeof line === 'string'
      ? line
      : (refusalOf(line, value, operation, limits) ?? store(draft, line, expiryOf(operation.key, line, times)));
  return 'done';
}

/** The limits are those of a command, but a full node or application still lets a lock be taken, renewed and released. */
function refusalOf(
  line: Span,
  before: Span | undefined,
  operation: SerialOperation,
  { growth }: Limits,
): ResultKind | undefined {
  if (line.length === 0) return undefined;
  const { key, valueBytesMax } = operation;
  const bytes = line.length - (before?.length ?? 0);
  if (bytes > 0 && line.length > valueBytesMax) return 'too-long';
  if (!growth.isWithinApplication(operation, bytes)) return 'database-full';
  const database = databaseAt(key.view, key.start, key.length);
  return growth.refusalOf(bytes, before === undefined, LOCK_WRITER, database, undefined);
}

/** A lock has none, since no clock may end it. A claim expires after its lease, so that no node need time it. */
function expiryOf(key: Span, line: Span, { turn, sets }: Times): number {
  if (!endsLikeClaim(key.bytes, key.start, key.start + key.length) || !capabilitiesOf(sets.format).expiringClaims)
    return 0;
  const leaseMs = claimIn(key.subarray(), line.subarray())?.leaseMs ?? 0;
  return leaseMs > 0 ? expiryAfter(turn.beginMs, leaseMs) : 0;
}

function store(draft: ProposalDraft, line: Span, expiresAtMs: number): 'applied' {
  const { head } = draft;
  head.content = line.length === 0 ? SerialContent.tombstone : SerialContent.value;
  head.expiresAtMs = expiresAtMs;
  if (line.length !== 0) head.hasRoot = false;
  draft.value.pointToSame(line);
  draft.onReplaced('change');
  return 'applied';
}
