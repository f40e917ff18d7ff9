import { Namespace, type OperationId, SERIAL_OPERATIONS_MIN, type SerialState } from '@memdb/protocol';
import { NO_PAGES, PageReader } from '../../../src/collections/page-reader.js';
import { PageWriter } from '../../../src/collections/page-writer.js';
import { Condition, Effect, Expiry, Returns } from '../../../src/model/change.js';
import { FORMAT_HIGHEST } from '../../../src/model/cluster-format.js';
import { LamportClock } from '../../../src/model/lamport-clock.js';
import { CollectionDraft } from '../../../src/serial/collections/collection-draft.js';
import { OperationIdRetention } from '../../../src/serial/id-retention.js';
import { OperationList, SerialOperation, type SerialOperationKind } from '../../../src/serial/operation.js';
import { setOperationId } from '../../../src/serial/operation-codec.js';
import { Proposer, type ProposerOptions } from '../../../src/serial/proposer.js';
import type { Round } from '../../../src/serial/round.js';

export function operationOf(
  task: SerialOperationKind,
  id?: OperationId,
  namespace: number = Namespace.key,
): SerialOperation {
  const operation = new SerialOperation().reset(task, namespace);
  operation.key.pointToWholeArray(Buffer.from('k'));
  if (id !== undefined) setOperationId(operation, id);
  return operation;
}

/** A set, or without a value a delete; with `expected` a cas. */
export function writeOf(value: Uint8Array | undefined, id?: OperationId, expected?: Uint8Array): SerialOperation {
  const operation = operationOf('change', id);
  const { change } = operation;
  const effect = value === undefined ? Effect.remove : Effect.put;
  change.reset(expected === undefined ? Condition.none : Condition.value, effect, Expiry.never, Returns.nothing);
  if (value !== undefined) change.value.pointToWholeArray(value);
  if (expected !== undefined) change.compared.pointToWholeArray(expected);
  return operation;
}

/** A proposer without a node around it. Its keys remember the minimum number of operations. */
export class LoneProposer {
  readonly #lamport: LamportClock = new LamportClock({ start: 0, lease: (_, done) => done(), nowMs: () => 0 });
  readonly #proposer: Proposer;

  constructor() {
    const options = {
      self: 1,
      generation: 1,
      sets: { format: FORMAT_HIGHEST },
      store: { found: { head: {} } },
      lamport: this.#lamport,
      turn: { wallMs: 0 },
      machine: {
        draft: new CollectionDraft(new PageWriter(new PageReader(NO_PAGES), () => '', 0)),
        begin: () => {},
        holdsBack: () => false,
        finish: () => {},
      },
    };
    this.#lamport.extendLease();
    this.#proposer = new Proposer(
      options as unknown as ProposerOptions,
      new OperationIdRetention(SERIAL_OPERATIONS_MIN),
    );
  }

  /**
   * The proposal after a Prepare that found `base`, and `forgotten` in the purge watermarks. Sets the operation's
   * result.
   */
  propose(base: SerialState, operation: SerialOperation, forgotten: number = 0): SerialState {
    // A node that applies or cancels an operation has a clock above its id.
    const counter = Math.max(base.promised.counter, base.stamp.counter, operation.sequence) + 1;
    this.#lamport.current = counter;
    const round = {
      namespace: Namespace.key,
      set: { selfIndex: -1 },
      waiting: new OperationList(),
      batch: new OperationList(),
    };
    round.waiting.push(operation);
    this.#proposer.buildProposalAfterPrepare(round as Round, { counter, node: 1, generation: 1 }, base, forgotten);
    return this.#proposer.draft.toState();
  }
}
