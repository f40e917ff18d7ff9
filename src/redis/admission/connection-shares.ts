import type { Admission } from './admission.js';
import { laneOfWork, Weight } from './admission.js';
import { Share } from './budget.js';
/** A connection, as admission sees it. */
export interface Admitted {
  readonly database: number;
  /** All that has come from the client, and all that has left for it. */
  readonly receivedBytes: number;
  readonly takenBytes: number;
  /** Goes on with its commands, and reports its buffers again. */
  resume(): void;
}

const KiB = 1024;
/** A connection's unanswered commands cost at most this much, and one command more. */
const WINDOW_BYTES: number = 384 * KiB;
const [LIGHT_BYTES_MAX, SMALL_BYTES_MAX] = [4 * KiB, 16 * KiB];
/** About what each byte of a pipeline of short commands will cost. */
const COST_PER_UNPARSED_BYTE = 16;
/** A transfer that moves less between two checks is slow: 1.3 MB/s. */
const BRISK_BYTES: number = 64 * KiB;
/** After this many slow checks a transfer holds no share, so that a client that stops halfway locks nobody out. */
const [SLOW_INPUT_CHECKS, SLOW_OUTPUT_CHECKS] = [2, 6];
const NO_TURN = -1;

/** What one connection holds of its node's budgets (docs/design/overload.md#admission). Hot path. */
export class ConnectionShares {
  readonly #admission: Admission;
  readonly #connection: Admitted;
  readonly #work: Share;
  readonly #input: Share;
  readonly #output: Share;
  /** The cost and number of the commands that have begun and are not answered, and their highest weight. */
  #cost = 0;
  #commands = 0;
  #weight: number = Weight.light;
  /** The weight up to which commands may begin until `endTurn`. */
  #granted: number = NO_TURN;
  #mayBuffer = false;
  #isInputAwaited = false;
  #unsentBytes = 0;
  #receivedBytes = 0;
  #takenBytes = 0;
  #slowInputChecks = 0;
  #slowOutputChecks = 0;

  constructor(admission: Admission, connection: Admitted) {
    const resume = (): void => connection.resume();
    this.#admission = admission;
    this.#connection = connection;
    this.#work = new Share(resume);
    this.#input = new Share(resume);
    this.#output = new Share(resume);
  }

  /** Whether the client has stopped reading its replies, or nearly. */
  get isOutputStalled(): boolean {
    return this.#slowOutputChecks >= SLOW_OUTPUT_CHECKS;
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

  /** Only `pending` commands are still at work, and `unsentBytes` of replies wait for the client. */
  onReplies(pending: number, unsentBytes: number): void {
    if (pending < this.#commands) {
      this.#cost = Math.floor((this.#cost * pending) / this.#commands);
      this.#commands = pending;
      if (pending === 0) this.#weight = Weight.light;
    }
    if (unsentBytes === 0) this.#slowOutputChecks = 0;
    else if (this.#unsentBytes === 0) this.#admission.watch(this.#checkTransfers);
    this.#unsentBytes = unsentBytes;
    this.#resizeWork();
  }

  /** While output is backed up it is the client that the commands wait for, so they count as output. */
  #resizeWork(): void {
    const { work, output } = this.#admission;
    const { database } = this.#connection;
    const isBackedUp = this.#unsentBytes !== 0;
    work.resize(
      this.#work,
      laneOfWork(database, this.#weight),
      isBackedUp || this.#weight === Weight.light ? 0 : this.#cost,
    );
    const outputBytes = isBackedUp && !this.isOutputStalled ? this.#unsentBytes + this.#cost : 0;
    output.resize(this.#output, laneOfWork(database, Weight.large), outputBytes);
  }

  /** Whether the connection may go on reading a long command or transaction, which seems to have `bytes` in all. */
  mayBuffer(bytes: number): boolean {
    if (!this.#mayBuffer) {
      if (!this.#admission.input.enter(this.#input, this.#laneOfInput(bytes))) return false;
      this.#input.hasTurn = false;
      this.#mayBuffer = true;
      this.#admission.watch(this.#checkTransfers);
    }
    this.#isInputAwaited = true;
    this.#admission.input.resize(
      this.#input,
      this.#laneOfInput(bytes),
      this.#slowInputChecks < SLOW_INPUT_CHECKS ? bytes : 0,
    );
    return true;
  }

  /** The connection reads no more for now, and holds `bytes` until the node lets them begin. */
  keepInput(bytes: number): void {
    if (!this.#mayBuffer) return;
    this.#mayBuffer = bytes !== 0;
    this.#isInputAwaited = false;
    this.#slowInputChecks = 0;
    this.#admission.input.resize(this.#input, this.#laneOfInput(bytes), bytes);
  }

  #laneOfInput(bytes: number): number {
    return laneOfWork(this.#connection.database, bytes > WINDOW_BYTES ? Weight.large : Weight.small);
  }

  close(): void {
    this.keepInput(0);
    this.onReplies(0, 0);
  }

  readonly #checkTransfers = (): boolean => {
    const { receivedBytes, takenBytes } = this.#connection;
    const isInputSlow = this.#isInputAwaited && receivedBytes - this.#receivedBytes < BRISK_BYTES;
    const isOutputSlow = this.#unsentBytes !== 0 && takenBytes - this.#takenBytes < BRISK_BYTES;
    this.#slowInputChecks = isInputSlow ? this.#slowInputChecks + 1 : 0;
    this.#slowOutputChecks = isOutputSlow ? this.#slowOutputChecks + 1 : 0;
    this.#receivedBytes = receivedBytes;
    this.#takenBytes = takenBytes;
    if (this.#slowInputChecks === SLOW_INPUT_CHECKS || this.#slowOutputChecks === SLOW_OUTPUT_CHECKS)
      this.#connection.resume();
    return this.#mayBuffer || this.#unsentBytes !== 0;
  };
}
