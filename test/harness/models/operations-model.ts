import {
  clientOperationId,
  encodeSerialState,
  FRESH_SERIAL_STATE,
  NO_OPERATIONS,
  type OperationId,
  operationIdOfStamp,
  Resolution,
  SERIAL_OPERATIONS_MIN,
  SerialContent,
  type SerialState,
  viewOf,
} from '@memdb/protocol';
import { fillSerialHead, SerialHead } from '@memdb/protocol/internal';
import { highestKnownOperationSequence } from '../../../src/model/purge-rules.js';
import type { SerialOperation } from '../../../src/serial/operation.js';
import { LoneProposer, operationOf, writeOf } from '../support/serial-rounds.js';
import type { Model } from './explore.js';

/**
 * Models exactly-once execution, with the product's code, when attempts of an operation reach several coordinators,
 * arrive late, or arrive after the client gave up (docs/design/serial-keys.md#an-operation-has-its-effect-once). Rounds
 * are assumed to be totally ordered (see `mixed-model.ts`). Between them, other clients write the key so often that it
 * forgets operation ids, and delete it, and it is purged.
 *
 * The client's operation C turns `a` into `b`. W is a plain write of `a` that was in flight when the key became serial,
 * so its coordinator retries it as a round.
 */
export interface OperationsRules {
  /** When the first round adopts a plain version, it records the stamp as an operation id. */
  readonly isAdoptedNamed: boolean;
  /** A state remembers the ids of applied operations. */
  readonly areIdsKept: boolean;
  /** A state records up to which id it has forgotten operations, and refuses older ones. */
  readonly isForgettingKept: boolean;
  /** Retries are marked as such, so that a retry's failed comparison is remembered. */
  readonly areRetriesMarked: boolean;
  /** `resolve` cancels an operation that has not taken effect yet. */
  readonly isResolvedKept: boolean;
  /** A client that has retried ignores the answer to its first attempt. */
  readonly isFirstAnswerDropped: boolean;
  /** The purge watermark records up to which id the operations of a purged key are forgotten. */
  readonly isPurgedKept: boolean;
}

export const OPERATIONS_RULES: OperationsRules = {
  isAdoptedNamed: true,
  areIdsKept: true,
  isForgettingKept: true,
  areRetriesMarked: true,
  isResolvedKept: true,
  isFirstAnswerDropped: true,
  isPurgedKept: true,
};

/** The outcome that was reported for an operation; `open`: none yet. */
type Outcome = 'open' | 'applied' | 'not-applied' | 'unknown';

interface Operation {
  readonly effects: number;
  readonly outcome: Outcome;
}

interface State {
  /** A purged key has no accepted ballot, and takes its stamp and `forgotten` from the purge watermark. */
  readonly key: SerialState;
  readonly client: Operation;
  readonly plain: Operation;
  /** The sequence number in C's id: below or above those of the key's first rounds. */
  readonly sequence: number;
  /** The first attempt has not reached a coordinator yet. */
  readonly isFirstLate: boolean;
  /** The answer to the first attempt, while it is in flight. */
  readonly firstAnswer: Outcome;
  readonly isSentAgain: boolean;
  /** How many writes, bursts of writes and deletions other clients have left. */
  readonly writes: number;
  readonly floods: number;
  readonly deletions: number;
}

const A: Uint8Array = Buffer.from('a');
const B: Uint8Array = Buffer.from('b');
const PLAIN_STAMP = { counter: 3, node: 1 };
const PLAIN_ID: OperationId = operationIdOfStamp(PLAIN_STAMP);
const FLOOD: readonly Uint8Array[] = Array.from({ length: SERIAL_OPERATIONS_MIN + 1 }, () => A);
const PROPOSER: LoneProposer = new LoneProposer();

export function operationsModel(rules: OperationsRules): Model {
  const names = new Map<string, number>();
  const states: State[] = [];
  const nameOf = (state: State): number => {
    const { key, ...others } = state;
    const { accepted } = key;
    const text = `${accepted.counter} ${Buffer.from(encodeSerialState(key)).toString('latin1')} ${JSON.stringify(others)}`;
    const known = names.get(text) ?? states.length;
    if (known === states.length) {
      names.set(text, known);
      states.push(state);
    }
    return known;
  };
  const first = [true, false].flatMap((isAdopted) =>
    [2, 1000].map((sequence) => nameOf(begin(rules, isAdopted, sequence))),
  );
  return {
    first,
    broken: (name) => brokenOf('C', states[name].client) ?? brokenOf('W', states[name].plain),
    next: (name, step) => next(rules, states[name], (state, what) => step(nameOf(state), what)),
  };
}

function brokenOf(name: string, { effects, outcome }: Operation): string | undefined {
  if (effects > 1) return `${name} had its effect twice`;
  if (outcome === 'applied' && effects === 0) return `${name} is said to have been applied, and was not`;
  return outcome === 'not-applied' && effects === 1 ? `${name} is said to have had no effect, and had one` : undefined;
}

/** The initial state. `isAdopted`: the first round found W in its majority. */
function begin(rules: OperationsRules, isAdopted: boolean, sequence: number): State {
  const plain = { ...FRESH_SERIAL_STATE, content: SerialContent.value, stamp: PLAIN_STAMP, value: A };
  const found = isAdopted ? plain : { ...FRESH_SERIAL_STATE, stamp: PLAIN_STAMP };
  const adopted = PROPOSER.propose(found, operationOf('settle'));
  // Changes the stamp too, or a later round would record it as an operation id.
  const key = rules.isAdoptedNamed ? adopted : { ...adopted, operations: NO_OPERATIONS, stamp: adopted.accepted };
  return {
    key,
    client: { effects: 0, outcome: 'open' },
    plain: { effects: isAdopted ? 1 : 0, outcome: 'open' },
    sequence,
    isFirstLate: true,
    firstAnswer: 'open',
    isSentAgain: false,
    writes: 2,
    floods: 1,
    deletions: 1,
  };
}

type To = (state: State, what: string) => void;

function next(rules: OperationsRules, state: State, to: To): void {
  const { client, firstAnswer, isSentAgain, writes, floods, deletions } = state;
  const id = clientOperationId(state.sequence, 1, 1);
  if (state.isFirstLate) {
    const { key, outcome, effects } = decide(rules, state.key, writeOf(B, id, A), false);
    const after = { ...state, key, isFirstLate: false, client: { ...client, effects: client.effects + effects } };
    to({ ...after, firstAnswer: outcome }, `the first copy of C comes: ${outcome}`);
  }
  if (client.outcome === 'open') {
    if (firstAnswer !== 'open' && !(isSentAgain && rules.isFirstAnswerDropped)) {
      to({ ...state, client: { ...client, outcome: firstAnswer } }, `its client hears that: ${firstAnswer}`);
    }
    if (!isSentAgain) to({ ...state, isSentAgain: true }, 'C is sent again');
  }
  if (isSentAgain) {
    const { key, outcome, effects } = decide(rules, state.key, writeOf(B, id, A), rules.areRetriesMarked);
    const after = { ...client, effects: client.effects + effects };
    to({ ...state, key, client: after }, 'another copy of C comes, and nobody hears what becomes of it');
    if (client.outcome === 'open')
      to({ ...state, key, client: { ...after, outcome } }, `another copy of C comes: ${outcome}`);
  }
  if (client.outcome === 'open' || client.outcome === 'unknown') {
    const resolved = decide(rules, state.key, operationOf('resolve', id), false);
    const key = rules.isResolvedKept ? resolved.key : state.key;
    // The client stops retrying and waiting, but attempts in flight may still arrive.
    to({ ...state, key, client: { ...client, outcome: resolved.outcome } }, `C is resolved: ${resolved.outcome}`);
  }
  const plain = decide(rules, state.key, writeOf(A, PLAIN_ID), true);
  const effects = state.plain.effects + plain.effects;
  to({ ...state, key: plain.key, plain: { effects, outcome: plain.outcome } }, `W comes as a round: ${plain.outcome}`);
  const others = (...values: readonly (Uint8Array | undefined)[]): SerialState =>
    values.reduce((key, value) => decide(rules, key, writeOf(value), false).key, state.key);
  if (writes > 0) to({ ...state, key: others(A), writes: writes - 1 }, 'somebody writes a');
  if (floods > 0) to({ ...state, key: others(...FLOOD), floods: floods - 1 }, 'many write a');
  if (deletions > 0) {
    const deleted = others(undefined);
    to({ ...state, key: deleted, deletions: deletions - 1 }, 'it is deleted');
    const bound = highestKnownOperationSequence(
      fillSerialHead(new SerialHead(), deleted),
      viewOf(deleted.operations),
      0,
    );
    const stamp = { counter: deleted.promised.counter + 1, node: 0 };
    const key = { ...FRESH_SERIAL_STATE, stamp, forgotten: rules.isPurgedKept ? bound : 0 };
    to({ ...state, key, deletions: deletions - 1 }, 'it is deleted, and purged');
  }
}

interface Decided {
  readonly key: SerialState;
  readonly outcome: Outcome;
  readonly effects: number;
}

/** A round that carries one operation. */
function decide(rules: OperationsRules, base: SerialState, operation: SerialOperation, isRepeated: boolean): Decided {
  if (isRepeated) operation.onTriedElsewhere();
  const isPurged = base.accepted.counter === 0;
  const found = isPurged ? { ...base, forgotten: 0 } : base;
  const state = PROPOSER.propose(found, operation, isPurged ? base.forgotten : 0);
  const outcome = outcomeOf(operation, isRepeated);
  // A round also stamps the absence of a purged key.
  const isApplied = operation.isWrite && operation.result.kind === 'applied';
  const effects = isApplied && state.stamp.counter > state.accepted.counter ? 1 : 0;
  const operations = rules.areIdsKept ? state.operations : NO_OPERATIONS;
  // Only the ballot has changed, so the state is equivalent to the previous one.
  if (effects === 0 && Buffer.compare(operations, base.operations) === 0) return { key: base, outcome, effects };
  const isKept = rules.areIdsKept && rules.isForgettingKept;
  const forgetting = isKept ? {} : { forgotten: 0, forgottenRetries: state.forgottenRetries && 0 };
  return { key: { ...state, operations, ...forgetting }, outcome, effects };
}

/** The outcome that the coordinator reports. */
function outcomeOf({ task, result }: SerialOperation, isRepeated: boolean): Outcome {
  if (task === 'resolve') {
    if (Number(result.number) === Resolution.unknown) return 'unknown';
    return Number(result.number) === Resolution.applied ? 'applied' : 'not-applied';
  }
  if (result.kind === 'forgotten' && isRepeated) return 'unknown';
  return result.kind === 'applied' ? 'applied' : 'not-applied';
}
