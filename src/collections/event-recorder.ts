import { bytesOfEvent, EVENT_BYTES_MAX, type KeyEvent, UNNAMED } from '../model/key-events.js';
import type { Entry } from './entry.js';

/** What one command has done to a key, in however many writes. */
interface KeyWrite {
  readonly key: string;
  /** Undefined if the key was absent. */
  readonly before: Entry | undefined;
  after: Entry;
  readonly mark: number;
}

/**
 * The events of one operation on an atomic database to which somebody listens. Each has the `Keys.mark` after its write,
 * so that it is taken back with that.
 */
export class EventRecorder {
  /** The `KeyEvent.origin` of the transaction that runs. */
  origin = '';
  readonly #events: KeyEvent[] = [];
  readonly #marks: number[] = [];
  #bytes = 0;
  /** The writes that have no event yet, in the order of the keys' first ones. */
  readonly #writes: Map<string, KeyWrite> = new Map();

  /** For each key, the last event that the running command has announced. */
  readonly #announced: Map<string, string> = new Map();

  onWrite(key: string, before: Entry | undefined, after: Entry, mark: number): void {
    const write = this.#writes.get(key);
    if (write === undefined) this.#writes.set(key, { key, before, after, mark });
    else write.after = after;
  }

  /** Like `add`, for an event of the running command. */
  announce(event: string, key: string, mark: number): void {
    this.#announced.set(key, event);
    this.add(event, key, mark);
  }

  /**
   * Gives `event` to each written key for which the command has announced nothing, or `del` if the key is gone. If the command
   * has edited elements, a key that has lost its last one gets both.
   */
  endCommand(event: string, hasEdited: boolean, mark: number): void {
    for (const { key, before, after } of this.#writes.values()) {
      const last = this.#announced.get(key);
      if (last === undefined && (after.exists || hasEdited)) this.add(event, key, mark);
      if (!after.exists && before !== undefined && (last === undefined || (hasEdited && last !== 'del')))
        this.add('del', key, mark);
    }
    this.#writes.clear();
    this.#announced.clear();
  }

  add(event: string, key: string, mark: number, origin: string = this.origin): void {
    if (this.#bytes > EVENT_BYTES_MAX) return;
    const added = { event, key, origin };
    this.#events.push(added);
    this.#marks.push(mark);
    this.#bytes += bytesOfEvent(added);
  }

  undo(mark: number): void {
    this.#announced.clear();
    for (const write of this.#writes.values()) if (write.mark > mark) this.#writes.delete(write.key);
    while ((this.#marks.at(-1) ?? mark) > mark) {
      this.#marks.pop();
      this.#bytes -= bytesOfEvent(this.#events.pop() as KeyEvent);
    }
  }

  /** All events; undefined if they were too many. */
  finish(): readonly KeyEvent[] | undefined {
    for (const { key, mark } of this.#writes.values()) this.add(UNNAMED, key, mark, '');
    this.#writes.clear();
    return this.#bytes > EVENT_BYTES_MAX ? undefined : this.#events;
  }
}
