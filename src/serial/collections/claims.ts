import { Namespace, OutgoingBuffer } from '@memdb/protocol';
import { CLAIM, CLAIM_MS, CLAIM_TOKEN_MAX } from '../../model/claim-words.js';
import { databaseAt, isAtomicDatabase } from '../../model/database-prefix.js';
import { latin1Of } from '../../model/page.js';
import { Span } from '../../model/span.js';
import type { Turn } from '../../ports/turn.js';
import type { Store } from '../../storage/store.js';
import type { OperationList, SerialOperation } from '../operation.js';
import type { Round } from '../round.js';
import type { Attempt, Progress } from '../state-machine.js';
import type { CollectionDraft } from './collection-draft.js';

const TIMED_CLAIMS_MAX = 4096;
/** Where the name of an operation's first command begins, behind the RESP version and two lengths. */
const NAME_OFFSET = 9;
/** No word of interest is longer. */
const WORD_BYTES_MAX = 16;

/**
 * A claim makes the other writes of a key wait while a RENAME copies it (docs/design/collections.md#copies). It is part
 * of the key's state, and belongs to one version. So a write that has waited long enough ends it by being applied.
 */
export class Claims {
  readonly #store: Store;
  readonly #turn: Turn;
  /** By key hash and version: since when this node has held operations back. */
  readonly #sinceMs: Map<string, number> = new Map();
  /** The token for the version that the last command has written; 0 for none. */
  #taken = 0;

  constructor(store: Store, turn: Turn) {
    this.#store = store;
    this.#turn = turn;
  }

  /** Whether a write must wait for the end of a claim. Hot path. */
  holdsBack(draft: CollectionDraft, operation: SerialOperation): boolean {
    return tokenOf(draft) !== 0 && !passesClaim(operation) && this.#isInForce(draft, operation.hash);
  }

  /** The time of a new claim begins when it is decided. */
  #isInForce({ isWritten, head }: CollectionDraft, hash: number): boolean {
    return isWritten || this.#hasTimeLeft(hash, head.stampCounter);
  }

  #hasTimeLeft(hash: number, counter: number): boolean {
    const { nowMs } = this.#turn;
    const name = `${hash} ${counter}`;
    const sinceMs = this.#sinceMs.get(name) ?? nowMs;
    this.#sinceMs.set(name, sinceMs);
    if (this.#sinceMs.size > TIMED_CLAIMS_MAX) this.#sinceMs.delete(this.#sinceMs.keys().next().value as string);
    return nowMs - sinceMs < CLAIM_MS;
  }

  /** Whether another round would only find the claim that the last has left. Its end may have had another proposer. */
  isRoundInVain(round: Round, claimedCounter: number): boolean {
    const { hash, waiting } = round;
    if (waiting.first?.isWrite !== true) return false;
    for (let one: SerialOperation | undefined = waiting.first; one !== undefined; one = one.next)
      if (passesClaim(one)) return false;
    const [store, { key }] = [this.#store, round];
    const isSerial = store.lookup(hash, key.view, key.start, key.length, Namespace.key) && store.found.serial;
    return !(isSerial && store.found.head.stampCounter > claimedCounter) && this.#hasTimeLeft(hash, claimedCounter);
  }

  /** Runs a `memdb.claim` that nothing holds back. Returns what `ProposalCommandRunner.apply` does. */
  run(draft: CollectionDraft, operation: SerialOperation, attempt: Attempt): Progress {
    const [, , verb, word] = lastCommandOf(operation);
    const [token, held] = [Number(word), tokenOf(draft)];
    if (verb === 'ask') {
      // The answers to a read lack the list in which a claim stands.
      if (attempt === 'read' && draft.hasValue && draft.head.acceptedCounter !== 0) return 'round';
      return answer(operation, false, `:${Number(held !== 0 && this.#isInForce(draft, operation.hash))}`);
    }
    const isToken = Number.isInteger(token) && token > 0 && token <= CLAIM_TOKEN_MAX;
    if (!operation.isWrite || !isToken || !['take', 'keep', 'free', 'delete'].includes(verb))
      return answer(operation, false, '-ERR syntax error');
    if (draft.holdsSpace) {
      operation.result.kind = 'holds-space';
      return 'done';
    }
    if (verb === 'take' && !draft.hasValue) return answer(operation, false, `:${Math.floor(this.#turn.wallMs)}`);
    if (verb !== 'take' && held !== token) return answer(operation, false, ':0');
    if (verb === 'delete') draft.setString(undefined, 0);
    else if (verb !== 'free') {
      // The list has room for one claim a round.
      if (draft.isWritten) return 'later';
      this.#taken = token;
    }
    if (verb !== 'take') return answer(operation, true, ':1');
    const expiry = `:${Math.floor(draft.endMs)}`;
    if (draft.collection !== undefined) return answer(operation, true, `*1\r\n${expiry}`);
    return answer(operation, true, `*2\r\n${expiry}\r\n$${draft.value.length}\r\n`, draft.value);
  }

  /** Call when commands have written a version, and it has its stamp. Hot path. */
  onStamped({ head, remembered }: CollectionDraft): void {
    if (this.#taken === 0) return;
    remembered.addClaim(this.#taken, head.stampCounter, head.stampNode);
    this.#taken = 0;
  }
}

/** The token of the claim on the draft's version; 0 if there is none. Hot path. */
export function tokenOf({ head, remembered }: CollectionDraft): number {
  return remembered.claimOn(head.stampCounter, head.stampNode);
}

/** Hot path. */
export function isClaimCommand({ change, key, isInSpace }: SerialOperation): boolean {
  const { bytes, view, start, length } = change.value;
  const name = start + NAME_OFFSET;
  return (
    !isInSpace &&
    length > NAME_OFFSET + CLAIM.length &&
    view.getUint32(name - 4, true) === CLAIM.length &&
    latin1Of(bytes, name, name + CLAIM.length) === CLAIM &&
    !isAtomicDatabase(databaseAt(key.view, key.start, key.length))
  );
}

/** Whether a RENAME that holds a claim may be waiting for this operation. Its connection has no other in flight. */
export function passesClaim(operation: SerialOperation): boolean {
  const { task } = operation;
  // An outbid proposer learns by this that its proposal has taken the claim.
  if (operation.asksForVersion) return true;
  if (task !== 'query' && task !== 'execute') return false;
  if (isClaimCommand(operation)) return lastCommandOf(operation)[2] !== 'take';
  return task === 'query' && lastCommandOf(operation)[0] === 'memdb.root';
}

/** Puts the operations that pass a claim before those that wait for its end. */
export function putPassingFirst(waiting: OperationList): void {
  const all = waiting.drain();
  for (const operation of all.filter(passesClaim)) {
    // The first operation stands for the oldest counter of all.
    operation.since = Math.min(operation.since || all[0].since, all[0].since || operation.since);
    waiting.push(operation);
  }
  for (const operation of all) if (!passesClaim(operation)) waiting.push(operation);
}

/** The first four words, cut short. The rights of a restricted key come as a command before it. */
function lastCommandOf({ change }: SerialOperation): string[] {
  const { bytes, view, start, length } = change.value;
  const end = start + length;
  let words: string[] = [];
  for (let at = start + 1; at + 4 <= end;) {
    let left = view.getUint32(at, true);
    words = [];
    for (at += 4; left > 0 && at + 4 <= end; left--) {
      const from = at + 4;
      at = Math.min(end, from + view.getUint32(at, true));
      if (words.length < 4) words.push(latin1Of(bytes, from, Math.min(at, from + WORD_BYTES_MAX)));
    }
  }
  return words;
}

/** Sets the only reply: RESP without its last line end. */
function answer({ result }: SerialOperation, hasWritten: boolean, text: string, value?: Span): 'done' {
  const out = new OutgoingBuffer();
  out.reserve(8);
  out.appendText(text);
  if (value !== undefined) out.appendRange(value.bytes, value.view, value.start, value.length);
  out.appendText('\r\n');
  out.view.setUint32(0, 1, true);
  out.view.setUint32(4, out.end - 8, true);
  result.kind = hasWritten ? 'applied' : 'unmet';
  result.setValue(new Span().point(out.bytes, out.view, 0, out.end), 0);
  return 'done';
}
