import { Alarm } from '../connection/alarm.js';
import type { LinkContext } from '../connection/link.js';

/** A change does not wait longer than this for a node that has fallen silent. */
const WAIT_MS_MAX = 500;

/** The time after `useKey` in which some connections still have the former access key. */
export class KeyChange {
  /** Resolves when that time is over; undefined outside it. */
  ended: Promise<void> | undefined = undefined;
  readonly #context: LinkContext;
  readonly #isReplacing: () => boolean;
  readonly #limit: Alarm;
  #resolve: (() => void) | undefined = undefined;

  constructor(context: LinkContext, isReplacing: () => boolean) {
    this.#context = context;
    this.#isReplacing = isReplacing;
    this.#limit = new Alarm(context.ports.timers);
  }

  begin(): void {
    this.#context.onKeyChanged();
    if (!this.#isReplacing()) return;
    this.ended ??= new Promise((resolve) => {
      this.#resolve = resolve;
    });
    this.#limit.start(WAIT_MS_MAX, () => this.#end());
  }

  onReplacementEnded(isUp: boolean): void {
    if (isUp) this.#context.onKeyChanged();
    if (!this.#isReplacing()) this.#end();
  }

  #end(): void {
    this.#limit.stop();
    this.ended = undefined;
    this.#resolve?.();
  }
}
