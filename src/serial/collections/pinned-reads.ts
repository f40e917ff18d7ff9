import { SpaceCommand } from '@memdb/protocol';
import type { CommandExecutor, ProposerServices } from '../../collections/executor.js';
import { Space } from '../../collections/spaces/space.js';
import { latin1Of } from '../../model/page.js';
import { Span } from '../../model/span.js';
import type { LongReplies } from '../../requests/long-replies.js';
import type { Replies, ReplyTarget } from '../../requests/replies.js';
import { SNAPSHOT_LOST } from '../../requests/space-errors.js';
import type { Store } from '../../storage/store.js';
import { writeOperationReply } from '../answer.js';
import type { SerialOperation } from '../operation.js';
import { type ProposalCommandRunner, setReply } from './commands.js';
import type { Pin } from './space-pins.js';

export interface PinnedReadsOptions {
  readonly commands: ProposalCommandRunner;
  readonly executor: CommandExecutor;
  readonly store: Store;
  readonly replies: Replies;
  readonly longReplies: LongReplies;
}

const NO_HOLDERS = { holders: [] };

/** Runs the commands of a `spacePinned` on the root that this node has pinned for them. That root is decided, so no other node is asked. */
export class PinnedReads {
  readonly #options: PinnedReadsOptions;
  readonly #services: ProposerServices;

  constructor(options: PinnedReadsOptions) {
    this.#options = options;
    this.#services = {
      batons: options.commands.batons,
      isTurnOver: () => false,
      refusalOfGrowth: () => undefined,
      adopt: () => false,
    };
  }

  /** Calls `done` when the operation is answered. */
  run(operation: SerialOperation, done: () => void): void {
    const { commands, executor } = this.#options;
    const { key, change } = operation;
    const [id, verb] = executor.argumentsOf(change.value, SpaceCommand.at) ?? [];
    const pin = commands.pins.use(Number(id), latin1Of(key.bytes, key.start, key.start + key.length));
    const answer = (reply: Span | undefined): void => {
      this.#answer(operation, pin, reply);
      if (pin !== undefined && verb === 'end') commands.pins.release(Number(id));
      done();
    };
    if (pin === undefined) answer(undefined);
    else this.#read(operation, pin, answer);
  }

  /** The reply is undefined if the pin ends while a thread reads it. */
  #read(operation: SerialOperation, pin: Pin, answer: (reply: Span | undefined) => void): void {
    const { commands, executor, store } = this.#options;
    const { hash, change } = operation;
    const { nowMs, expiryMs, stamp } = pin.facts;
    const facts = { ...commands.factsOf(operation, stamp), nowMs, expiryMs };
    const keys = new Space(commands.pages, pin.collection).begin(facts, pin.expiresAtMs);
    keys.nowMs = expiryMs;
    keys.version = facts.spaceVersion as number;
    const reply = executor.runNow({ commands: change.value, facts, hash, keys, services: this.#services });
    if (reply instanceof Span) {
      answer(reply);
      return;
    }
    const value = pin.collection && latin1Of(pin.root, 0, pin.root.length);
    const call = {
      commands: change.value.subarray(),
      facts,
      content: { value, isRoot: true, expiresAtMs: pin.expiresAtMs },
      store: { pages: store.pages, names: commands.names, answer: () => undefined },
    };
    executor.runLong(call, (outcome) =>
      answer(outcome.kind === 'done' ? new Span().pointToWholeArray(outcome.reply) : undefined),
    );
  }

  #answer(operation: SerialOperation, pin: Pin | undefined, reply: Span | undefined): void {
    const { opcode, correlation, result } = operation;
    const target = operation.target as ReplyTarget;
    if (pin === undefined || reply === undefined)
      this.#options.replies.error(target, opcode, correlation, SNAPSHOT_LOST);
    else {
      result.set('unmet', pin.facts.stamp.counter, pin.facts.stamp.node);
      setReply(operation, reply, false);
      writeOperationReply(this.#options, target, operation, NO_HOLDERS);
    }
  }
}
