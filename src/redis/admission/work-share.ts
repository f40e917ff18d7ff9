import { Share } from '../../server/admission/budget.js';
import type { Admission } from './admission.js';
import { laneOfWork, Weight } from './admission.js';

/** A connection, as admission sees it. */
export interface Admitted {
  readonly database: number;
  /** Goes on with its commands, and reports its buffers again. */
  resume(): void;
}

const KiB = 1024;
/** A connection's unanswered commands cost at most this much, and one command more. */
const WINDOW_BYTES: number = 384 * KiB;
const [LIGHT_BYTES_MAX, SMALL_BYTES_MAX] = [4 * KiB, 16 * KiB];
/** About what each byte of a pipeline of short commands will cost. */
const COST_PER_UNPARSED_BYTE = 16;
const NO_TURN = -1;

/** What one connection holds of its node's budget for work (docs/design/overload.md#admission). Hot path. */
export class WorkShare {
  readonly #admission: Admission;
  readonly #connection: Admitted;
  readonly #work: Share;
  /** The cost and number of the commands that have begun and are not answered, and their highest weight. */
  #cost = 0;
  #commands = 0;
  #weight: number = Weight.light;
  /** The weight up to which commands may begin until `endTurn`. */
  #granted: number = NO_TURN;
  #isPaused = false;

  constructor(admission: Admission, connection: Admitted) {
    this.#admission = admission;
    this.#connection = connection;
    this.#work = new Share(() => connection.resume());
  }

  /** Whether the connection is in line, or has begun all that it may. It is resumed by its turn, or by a reply. */
  get mustWait(): boolean {
    return this.#cost >= WINDOW_BYTES || this.#work.waitsSinceMs !== undefined;
  }

  /** Whether a command may begin, behind which `unparsedBytes` have arrived. */
  admits(cost: number, unparsedBytes: number): boolean {
    const isLight = cost === 0 || this.#cost + cost + COST_PER_UNPARSED_BYTE * unparsedBytes <= LIGHT_BYTES_MAX;
    const weight = Math.max(
      this.#weight,
      isLight ? Weight.light : cost > SMALL_BYTES_MAX ? Weight.large : Weight.small,
    );
    if (weight <= this.#granted) return true;
    if (!this.#admission.work.enter(this.#work, laneOfWork(this.#connection.database, weight))) return false;
    this.#work.hasTurn = false;
    this.#granted = weight;
    return true;
  }

  onBegun(cost: number): void {
    this.#cost += cost;
    this.#commands++;
    this.#weight = this.#granted;
  }

  endTurn(): void {
    if (this.#granted === NO_TURN) return;
    this.#granted = NO_TURN;
    this.#resizeWork();
  }

  /** Only `pending` commands are still at work. `isPaused`: they may be waiting until the client reads, and so hold no share. */
  onReplies(pending: number, isPaused: boolean): void {
    if (pending < this.#commands) {
      this.#cost = Math.floor((this.#cost * pending) / this.#commands);
      this.#commands = pending;
      if (pending === 0) this.#weight = Weight.light;
    }
    this.#isPaused = isPaused;
    this.#resizeWork();
  }

  #resizeWork(): void {
    const bytes = this.#isPaused || this.#weight === Weight.light ? 0 : this.#cost;
    this.#admission.work.resize(this.#work, laneOfWork(this.#connection.database, this.#weight), bytes);
  }
}
