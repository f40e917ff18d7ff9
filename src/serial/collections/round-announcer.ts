import { Namespace, SerialContent, type WireStamp } from '@memdb/protocol';
import { DATABASE_PREFIX_BYTES, databaseAt, isAtomicDatabase } from '../../model/database-prefix.js';
import { encodeRoundEvents } from '../../model/key-events.js';
import { eventsTopic, type Notices } from '../../model/notices.js';
import type { ProposalDraft } from '../draft.js';
import type { Round } from '../round.js';

/** Tells the nodes that listen to an atomic database what each of its rounds does (docs/design/messages.md#events). Hot path. */
export class RoundAnnouncer {
  readonly #notices: Notices;
  /** Of the proposal being built. */
  #from: WireStamp = { counter: 0, node: 0 };

  constructor(notices: Notices) {
    this.#notices = notices;
  }

  /**
   * Call before the round's operations are applied. `clock` is below the stamps that they get. Returns whether the key is
   * that of an atomic database; only then call `finish`.
   */
  begin(round: Round, draft: ProposalDraft, clock: number): boolean {
    const database = databaseOf(round);
    round.events = undefined;
    if (!isAtomicDatabase(database)) return false;
    const { content, stampCounter: counter, stampNode: node } = draft.head;
    this.#from = content === SerialContent.never ? { counter: clock, node: 0 } : { counter, node };
    if (this.hasListeners(database)) draft.events = [];
    return true;
  }

  hasListeners(database: number): boolean {
    return isAtomicDatabase(database) && this.#notices.hasListeners(eventsTopic(database));
  }

  finish(round: Round, { head, hasValue, events }: ProposalDraft): void {
    round.events = {
      from: this.#from,
      to: { counter: head.stampCounter, node: head.stampNode },
      isEmpty: !hasValue,
      events,
    };
  }

  /** Call also for a proposal that is given up, since it may yet be decided. */
  announce(round: Round, isDecided: boolean): void {
    const { events } = round;
    if (events === undefined) return;
    round.events = undefined;
    const database = databaseOf(round);
    if (this.hasListeners(database)) this.#notices.notify(eventsTopic(database), encodeRoundEvents(events, isDecided));
  }
}

function databaseOf({ namespace, key: { view, start, length } }: Round): number {
  return length === DATABASE_PREFIX_BYTES && namespace === Namespace.key ? databaseAt(view, start, length) : 0;
}
