import { Namespace, SerialContent, type WireStamp } from '@memdb/protocol';
import { mayWakeWaiters } from '../../collections/atomic-database.js';
import { DATABASE_PREFIX_BYTES, databaseAt, isAtomicDatabase } from '../../model/database-prefix.js';
import { encodeRoundEvents, type RoundEvents } from '../../model/key-events.js';
import { eventsTopic } from '../../model/notices.js';
import type { Span } from '../../model/span.js';
import type { SerialOperation } from '../operation.js';
import type { Round } from '../round.js';
import type { Attempt, Progress, StateMachine } from '../state-machine.js';
import { changeLine } from './change-line.js';
import { passesClaim, putPassingFirst, tokenOf } from './claims.js';
import type { CollectionDraft } from './collection-draft.js';
import { forget } from './forgetting.js';
import { LongRun } from './long-run.js';
import { LongRunner, type LongRunnerOptions } from './long-runner.js';
import type { OnceSteps } from './once-steps.js';

export interface CollectionMachineOptions extends LongRunnerOptions {
  /** Wakes the clients that wait for a key, or for the key `name` in the atomic database with that root key. */
  readonly onElements: (key: Span, name: string) => void;
  readonly onceSteps: OnceSteps;
}

/** What a key's last proposal means to others. */
interface Effects {
  /** The keys for which a blocked client may be waiting; the empty name stands for the serial key itself. */
  readonly readyKeys: readonly string[];
  /** Of an atomic database (docs/design/messages.md#events). */
  readonly events: RoundEvents | undefined;
  /** The counter of the version that it leaves claimed; otherwise 0. */
  readonly claimedCounter: number;
}

/** The state machine of Redis commands, collections and locks. Hot path. */
export class CollectionMachine implements StateMachine {
  readonly draft: CollectionDraft;
  readonly #options: CollectionMachineOptions;
  readonly #longRunner: LongRunner;
  readonly #effects: WeakMap<Round, Effects | undefined> = new WeakMap();
  /** The stamp that the proposal being built continues, if its key is an atomic database. */
  #from: WireStamp | undefined;

  constructor(options: CollectionMachineOptions) {
    this.#options = options;
    this.draft = options.commands.draft;
    this.#longRunner = new LongRunner(options);
  }

  begin(round: Round, clock: number): void {
    const { commands, notices } = this.#options;
    const { draft } = this;
    const database = databaseOf(round);
    // The proposer before this one may have been lost before it could wake anybody.
    draft.wasEmpty ||= round.decidedCounter === -1;
    if (tokenOf(draft) !== 0) putPassingFirst(round.waiting);
    this.#from = undefined;
    if (!isAtomicDatabase(database)) return;
    const { content, stampCounter: counter, stampNode: node } = draft.head;
    this.#from = content === SerialContent.never ? { counter: clock, node: 0 } : { counter, node };
    if (notices.hasListeners(eventsTopic(database))) draft.events = [];
    if (round.decidedCounter === -1) commands.batons.dropAll();
  }

  holdsBack(write: SerialOperation): boolean {
    return this.#options.commands.claims.holdsBack(this.draft, write) || this.#options.onceSteps.holdsBack(write);
  }

  apply(operation: SerialOperation, attempt: Attempt): Progress {
    const { commands } = this.#options;
    if (operation.task === 'change') return changeLine(this.draft, operation, commands, this.#options);
    if (operation.task === 'maintain') return commands.maintain(this.draft, operation);
    if (operation.task === 'forget') return forget(this.draft, operation);
    const progress = commands.apply(this.draft, operation, attempt);
    if (attempt !== 'round' && progress !== 'done') commands.prepareLongRun(operation);
    return progress;
  }

  onStamped(keptBytes: number): void {
    this.#options.commands.claims.onStamped(this.draft);
    this.#options.commands.pages.work.spent += keptBytes;
  }

  finish(round: Round): void {
    const { head, readyKeys, wasEmpty, hasNews, wasStream, collection, hasValue, events } = this.draft;
    const from = this.#from;
    const claimedCounter = tokenOf(this.draft) === 0 ? 0 : head.stampCounter;
    if (round.waiting.first !== undefined) this.#options.commands.prepareLongRun(round.waiting.first);
    if ((wasEmpty || hasNews) && mayWakeWaiters(collection?.type, wasEmpty, wasStream)) readyKeys.unshift('');
    if (from === undefined && claimedCounter === 0 && readyKeys.length === 0) return;
    const to = { counter: head.stampCounter, node: head.stampNode };
    const done = from && { from, to, isEmpty: !hasValue, events };
    this.#effects.set(round, { readyKeys: [...new Set(readyKeys)], events: done, claimedCounter });
  }

  /** An abandoned proposal wakes the blocked clients too, since their next round may complete it. */
  onEnded(round: Round, isDecided: boolean): void {
    const { notices, onElements } = this.#options;
    const effects = this.#effects.get(round);
    if (effects === undefined) return;
    if (!isDecided) this.#effects.set(round, undefined);
    if (round.size === 0) return;
    if (effects.events !== undefined && notices.hasListeners(eventsTopic(databaseOf(round))))
      notices.notify(eventsTopic(databaseOf(round)), encodeRoundEvents(effects.events, isDecided));
    for (const name of effects.readyKeys) onElements(round.key, name);
  }

  /** A key pauses while a claim holds all its operations back, while a backup holds its first one back, and while that has its long run. */
  pauses(round: Round, askAgain: () => void): boolean {
    const { commands } = this.#options;
    const effects = this.#effects.get(round);
    if (effects?.claimedCounter && commands.claims.isRoundInVain(round, effects.claimedCounter)) return true;
    if (effects !== undefined) this.#effects.set(round, undefined);
    const { first } = round.waiting;
    if (this.#options.onceSteps.pauses(first, askAgain)) return true;
    const long = first && LongRun.of(first);
    if (first === undefined || long?.content === undefined || long.hasEnded) return false;
    this.#longRunner.start(first, long, long.content, askAgain);
    return true;
  }

  readonly endsPause: StateMachine['endsPause'] = passesClaim;
}

function databaseOf({ namespace, key: { view, start, length } }: Round): number {
  return length === DATABASE_PREFIX_BYTES && namespace === Namespace.key ? databaseAt(view, start, length) : 0;
}
