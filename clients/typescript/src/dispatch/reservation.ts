import { hasKeyPlace, isFirst } from '../order/call-order.js';
import { type Kind, OrderedCall, type Place, type Queue } from '../order/place.js';
import type { CallContext } from '../request/call-context.js';

/** So few places are found faster without a `Map`. */
const SEARCHED_PLACES_MAX = 8;

/**
 * The places of a call that sends its requests later, or one after the other. The later calls in its queues wait until it is released,
 * and so does `close`. A request that has its `context` is a **step**, and takes its place.
 */
export class Reservation extends OrderedCall {
  /** Whether it keeps the places of a step that fails, for further steps on those keys. */
  keepsFailedSteps = false;
  readonly #ofCall: CallContext;
  #context: CallContext | undefined = undefined;
  #onReleased: ((reservation: Reservation) => void) | undefined;
  #placeCount = 0;
  /** Its places beside its own by their queues, once it has many. A batch has one for each key. */
  #places: Map<Queue | undefined, Place> | undefined = undefined;
  #turn: PromiseWithResolvers<void> | undefined = undefined;
  #blocking: PromiseWithResolvers<void> | undefined = undefined;

  /** `kind` is that of its first place. */
  constructor(kind: Kind, context: CallContext, onReleased: (reservation: Reservation) => void) {
    super(kind);
    this.#ofCall = context;
    this.#onReleased = onReleased;
  }

  /** The context of its steps, each of which has the call's whole time limit. */
  get context(): CallContext {
    this.#context ??= this.#ofCall.with({ parent: this });
    return this.#context;
  }

  get isReleased(): boolean {
    return this.#onReleased === undefined;
  }

  /** Whether it has reserved keys inside a space or an atomic database. */
  get hasKeys(): boolean {
    return hasKeyPlace(this, () => true);
  }

  /** Resolves once the earlier calls in its queues have ended; undefined if they have. Steps need not wait for that. */
  turn(): Promise<void> | undefined {
    if (isFirst(this)) return undefined;
    this.isWaiting = true;
    this.#turn ??= Promise.withResolvers();
    return this.#turn.promise;
  }

  /** Resolves once a plain add waits behind it. */
  get blocking(): Promise<void> {
    this.#blocking ??= Promise.withResolvers();
    return this.#blocking.promise;
  }

  /** Runs the steps of its call, and then releases it. */
  async run<Result>(work: (reservation: this) => Promise<Result>): Promise<Result> {
    try {
      return await work(this);
    } finally {
      this.release();
    }
  }

  /** Lets the later calls go on, behind the steps that have begun. It may be called more than once. */
  release(): void {
    const onReleased = this.#onReleased;
    this.#onReleased = this.#places = undefined;
    onReleased?.(this);
  }

  [Symbol.dispose](): void {
    this.release();
  }

  onDue(): void {
    if (isFirst(this)) this.#turn?.resolve();
    else this.isWaiting = true;
  }

  onBlocking(): void {
    this.#blocking?.resolve();
  }

  override placeIn(queue: Queue): Place | undefined {
    return this.#places === undefined || queue === this.queue ? super.placeIn(queue) : this.#places.get(queue);
  }

  override onEntered(place: Place): void {
    if (this.#places !== undefined) this.#places.set(place.queue, place);
    else if (++this.#placeCount > SEARCHED_PLACES_MAX) {
      this.#places = new Map();
      for (let one = this.sibling; one !== undefined; one = one.sibling) this.#places.set(one.queue, one);
    }
  }
}
