/**
 * One plain key (docs/design/quorum.md#writes). The write X goes to node 0, and its client may repeat it at another node. The write Y goes
 * to any node. One reader makes quorum reads, step by step. Any message may be late or lost, any replica may pass a version on, and a
 * coordinator may give its write up. Once a majority has promised, a round is one step. A monitor keeps all linearizations of the
 * history so far, and sees only calls and results.
 */
import type { Model, OnStep } from './explore.js';

export interface OnceRules {
  /** A repeat takes a round, and is applied only if the key has not changed. */
  readonly repeatsInRound: boolean;
  /** A coordinator confirms its pending write to no reader. */
  readonly hidesPending: boolean;
  /** A replica acknowledges a version that it has held before. */
  readonly remembersStamps: boolean;
  /** Only an unseen write gets a second stamp. */
  readonly restampsUnseenOnly: boolean;
  /** Only an unseen write goes to a round. */
  readonly resubmitsUnseenOnly: boolean;
  /** A replica with a newer version does not count for the result of a read. */
  readonly readsNeedHolders: boolean;
}

export const ONCE_RULES: OnceRules = {
  repeatsInRound: true,
  hidesPending: true,
  remembersStamps: true,
  restampsUnseenOnly: true,
  resubmitsUnseenOnly: true,
  readsNeedHolders: true,
};

export interface OnceTerms {
  readonly replicas: number;
  /** The node of Y. At 0, one coordinator has two writes pending. */
  readonly nodeOfY: number;
  readonly repeats?: boolean;
  /** Whether anybody may begin a round, as by a `cas`. */
  readonly promises?: boolean;
  /** Whether the last replica may restart, and forget which stamps it has held. */
  readonly restarts?: boolean;
}

/** Values. The writes X and Y have the indexes 0 and 1, and the repeat of X has 2. */
const [OLD, X, Y] = [0, 1, 2];
const NAMES = ['X', 'Y', 'the repeat'];
const [IDLE, SENT, PENDING, IN_ROUND, OVER] = [0, 1, 2, 3, 4];
/** Version 0 is the old one. A write has the versions `1 + 2 * index` and, with its second stamp, the next. */
const VERSIONS = 7;
const writtenBy = (version: number): number => (version === 0 ? OLD : version === 3 || version === 4 ? Y : X);
const writeOf = (version: number): number => (version - 1) >> 1;

/** The fields of a state. Groups of replicas and of versions are bit masks. */
let size = 0;
const fields = (count: number): number => {
  size += count;
  return size - count;
};
/** By version: its place in the order of stamps, or 0 before it exists. */
const RANK = fields(VERSIONS);
/** By replica: its version, and those that it knows to have held. */
const [AT, HELD] = [fields(5), fields(5)];
/** By write. `NEWER` is the highest version for which it was refused. */
const [PHASE, VERSION, TAKEN, REFUSED, NEVER_HELD, NEWER] = [3, 3, 3, 3, 3, 3].map(fields);
/** `SERIAL` is 1 + the value of the serial key, and `BASE` the plain version that its first round found. */
const [PROMISED, HAS_RESTARTED, SERIAL, BASE, IS_PAST_BOUND] = [1, 1, 1, 1, 1].map(fields);
const [IS_READING, ASKED, RESULT, CONFIRMED] = [1, 1, 1, 1].map(fields);
/** The values whose calls are under way. */
const OPEN = fields(1);
/** By what the open read has seen, nothing or 1 + a value: a bit for each `value | X placed << 2 | Y placed << 3`. */
const LINEARIZATIONS = fields(4);

const countOf = (bits: number): number => (bits === 0 ? 0 : 1 + countOf(bits & (bits - 1)));

export class OnceModel implements Model {
  readonly first: readonly number[];
  readonly #rules: OnceRules;
  readonly #terms: OnceTerms;
  readonly #replicas: readonly number[];
  readonly #names: string[] = [];
  readonly #numbers: Map<string, number> = new Map();
  readonly #from: Uint16Array = new Uint16Array(size);
  readonly #to: Uint16Array = new Uint16Array(size);
  #step: OnStep = () => {};

  constructor(rules: OnceRules, terms: OnceTerms) {
    this.#rules = rules;
    this.#terms = terms;
    this.#replicas = Array.from({ length: terms.replicas }, (_, replica) => replica);
    this.#to[LINEARIZATIONS] = 1;
    this.#to.fill(1, HELD, HELD + terms.replicas);
    this.first = [this.#numberOfNext()];
  }

  broken(state: number): string | undefined {
    return this.#names[state].endsWith('\0\0\0\0') ? 'the history is not linearizable' : undefined;
  }

  next(state: number, step: OnStep): void {
    const from = this.#from;
    const name = this.#names[state];
    for (let field = 0; field < size; field++) from[field] = name.charCodeAt(field);
    this.#step = step;
    this.#to.set(from);
    for (let write = 0; write < 3; write++) this.#stepsOfWrite(write);
    this.#stepsOfReplicas();
    this.#stepsOfReader();
  }

  #stepsOfWrite(write: number): void {
    const [from, to] = [this.#from, this.#to];
    const phase = from[PHASE + write];
    const node = this.#nodeOf(write);
    if (phase === IDLE && (write !== 2 || (this.#terms.repeats === true && (from[OPEN] & X) !== 0))) {
      to[PHASE + write] = write === 2 && this.#rules.repeatsInRound ? IN_ROUND : SENT;
      to[OPEN] |= write === 1 ? Y : X;
      this.#emit(`${NAMES[write]} begins`);
    } else if (phase === SENT && this.#isPromised(node)) {
      to[PHASE + write] = IN_ROUND;
      this.#emit(`${NAMES[write]} meets a promise`);
    } else if (phase === SENT) this.#stamp(write, 1 + 2 * write, write === 2 ? this.#newestOf([0, 1, 2]) : 0);
    else if (phase === PENDING) this.#stepsOfPendingWrite(write);
    else if (phase === IN_ROUND && from[SERIAL] !== 0) this.#round(write);
  }

  #stepsOfPendingWrite(write: number): void {
    const [from, to, rules] = [this.#from, this.#to, this.#rules];
    const [node, version] = [this.#nodeOf(write), from[VERSION + write]];
    const isSecond = version % 2 === 0;
    for (const replica of this.#replicas) {
      const bit = 1 << replica;
      if (((from[TAKEN + write] | from[REFUSED + write]) & bit) !== 0) continue;
      const isHeld = rules.remembersStamps && (from[HELD + replica] & (1 << version)) !== 0;
      const isTaken = isHeld || this.#store(replica, version) || (isSecond && !this.#isPromised(replica));
      if (isTaken) to[TAKEN + write] |= bit;
      else {
        to[REFUSED + write] |= bit;
        if (from[HAS_RESTARTED] === 0 || replica !== this.#terms.replicas - 1) to[NEVER_HELD + write] |= bit;
        to[NEWER + write] = this.#newestOf([from[NEWER + write], from[AT + replica]]);
      }
      if (this.#isMajority(to[TAKEN + write])) {
        // It completes an earlier write of its coordinator too.
        if (this.#isPendingBefore(1 - write, write)) this.#end(1 - write, true);
        this.#end(write, true);
      }
      this.#emit(`% ${isTaken ? 'takes' : 'refuses'} ${NAMES[write]}`, replica);
    }
    this.#end(write, false);
    this.#emit(`${NAMES[write]} is given up`);
    const refused = from[REFUSED + write];
    if (refused === 0 || this.#isPendingBefore(write, 1 - write)) return;
    const isUnseen = !this.#isMajority((2 ** this.#terms.replicas - 1) & ~(1 << node) & ~from[NEVER_HELD + write]);
    if ((refused & from[PROMISED]) !== 0 || this.#isPromised(node)) {
      if (!isUnseen && rules.resubmitsUnseenOnly) return;
      to[PROMISED] |= 1 << node;
      to[PHASE + write] = IN_ROUND;
      to[TAKEN + write] = to[REFUSED + write] = to[NEVER_HELD + write] = to[NEWER + write] = 0;
      this.#emit(`${NAMES[write]} goes to a round`);
    } else if (!isSecond && this.#isMajority(refused | from[TAKEN + write]) && (isUnseen || !rules.restampsUnseenOnly))
      this.#stamp(write, version + 1, from[NEWER + write]);
  }

  /** Clocks differ, so the stamp may be anywhere above the coordinator's version and above `newer`. */
  #stamp(write: number, version: number, newer: number): void {
    const [from, to] = [this.#from, this.#to];
    const node = this.#nodeOf(write);
    const highest = Math.max(...from.subarray(RANK, RANK + VERSIONS));
    // The repeat is above the bound of the first attempt.
    const bound = write === 0 && from[RANK + 5] !== 0 ? from[RANK + 5] : highest + 1;
    for (let rank = from[RANK + this.#newestOf([newer, from[AT + node]])] + 1; rank <= bound; rank++) {
      for (let other = 1; other < VERSIONS; other++) if (to[RANK + other] >= rank) to[RANK + other]++;
      to[RANK + version] = rank;
      to[HELD + node] &= ~((version % 2 === 0 ? 1 : 0) << (version - 1));
      this.#store(node, version);
      to[PHASE + write] = PENDING;
      to[VERSION + write] = version;
      to[TAKEN + write] = 1 << node;
      to[REFUSED + write] = to[NEVER_HELD + write] = to[NEWER + write] = 0;
      this.#emit(`${NAMES[write]} is stamped in place %`, rank);
    }
  }

  #round(write: number): void {
    const [from, to] = [this.#from, this.#to];
    const value = write === 1 ? Y : X;
    const isAdopted = from[VERSION + write] !== 0 && from[VERSION + write] === from[BASE];
    const isChanged = from[SERIAL] - 1 !== OLD && from[SERIAL] - 1 !== value;
    const isRefused = !isAdopted && (write === 0 ? from[IS_PAST_BOUND] === 1 : write === 2 && isChanged);
    if (!isAdopted && !isRefused) to[SERIAL] = value + 1;
    if (write === 2) to[IS_PAST_BOUND] = 1;
    this.#end(write, !isRefused);
    this.#emit(`${NAMES[write]} has its round`);
  }

  #stepsOfReplicas(): void {
    const [from, to] = [this.#from, this.#to];
    if (from[SERIAL] !== 0) return;
    const wantsRound = this.#terms.promises === true || from.subarray(PHASE, PHASE + 3).includes(IN_ROUND);
    for (const replica of this.#replicas) {
      if (this.#isPromised(replica)) continue;
      for (let version = 1; version < VERSIONS; version++)
        if (from[RANK + version] > from[RANK + from[AT + replica]] && this.#store(replica, version))
          this.#emit(`% stores ${NAMES[writeOf(version)]}`, replica);
      if (!wantsRound) continue;
      to[PROMISED] |= 1 << replica;
      this.#emit('% promises', replica);
    }
    for (let group = from[PROMISED]; group !== 0; group = (group - 1) & from[PROMISED]) {
      if (countOf(group) !== (this.#terms.replicas >> 1) + 1) continue;
      to[BASE] = this.#newestOf(this.#replicas.map((replica) => ((group >> replica) & 1) * from[AT + replica]));
      to[SERIAL] = writtenBy(to[BASE]) + 1;
      this.#emit('the key becomes serial');
    }
    if (this.#terms.restarts !== true || from[HAS_RESTARTED] === 1) return;
    to[HAS_RESTARTED] = 1;
    to[HELD + this.#terms.replicas - 1] = 0;
    this.#emit('the last replica restarts');
  }

  #stepsOfReader(): void {
    const [from, to] = [this.#from, this.#to];
    if (from[IS_READING] === 0) {
      to[IS_READING] = 1;
      this.#emit('a read begins');
      return;
    }
    if (from[SERIAL] !== 0) this.#answer(from[SERIAL] - 1);
    const result = from[RESULT];
    for (const replica of this.#replicas) {
      const [bit, version] = [1 << replica, from[AT + replica]];
      if (this.#isPromised(replica) || (from[CONFIRMED] & bit) !== 0) continue;
      if (!this.#isMajority(from[ASKED])) {
        if ((from[ASKED] & bit) !== 0) continue;
        to[ASKED] |= bit;
        to[RESULT] = this.#newestOf([result, version]);
        if (to[RESULT] !== result) to[CONFIRMED] = 0;
        if (to[RESULT] === version && !this.#isHidden(replica, version)) to[CONFIRMED] |= bit;
      } else if (this.#isHidden(replica, result)) continue;
      else {
        const isHolder = this.#store(replica, result) || (from[HELD + replica] & (1 << result)) !== 0;
        if (isHolder || !this.#rules.readsNeedHolders) to[CONFIRMED] |= bit;
        else to[ASKED] = to[RESULT] = to[CONFIRMED] = 0;
      }
      if (this.#isMajority(to[ASKED]) && this.#isMajority(to[CONFIRMED])) this.#answer(writtenBy(to[RESULT]));
      else this.#emit('the read asks %', replica);
    }
  }

  #answer(value: number): void {
    const to = this.#to;
    to[LINEARIZATIONS] = to[LINEARIZATIONS + 1 + value];
    to.fill(0, LINEARIZATIONS + 1);
    to[IS_READING] = to[ASKED] = to[RESULT] = to[CONFIRMED] = 0;
    this.#emit(`the read returns ${['the old value', 'X', 'Y'][value]}`);
  }

  /** Either attempt of X may end its call. A call that fails stays open, since it may take effect at any time. */
  #end(write: number, isDone: boolean): void {
    const to = this.#to;
    to[PHASE + write] = OVER;
    for (const field of [VERSION, TAKEN, REFUSED, NEVER_HELD, NEWER]) to[field + write] = 0;
    if (!isDone) return;
    to[OPEN] &= ~(write === 1 ? Y : X);
    for (let seen = 0; seen < 4; seen++) to[LINEARIZATIONS + seen] &= write === 1 ? 0xff00 : 0xf0f0;
  }

  /** Returns whether the replica has the version now. */
  #store(replica: number, version: number): boolean {
    const to = this.#to;
    if (this.#isPromised(replica) || to[RANK + to[AT + replica]] > to[RANK + version]) return false;
    to[AT + replica] = version;
    to[HELD + replica] |= 1 << version;
    return true;
  }

  #isHidden(replica: number, version: number): boolean {
    const write = writeOf(version);
    const isPending = version !== 0 && this.#from[PHASE + write] === PENDING && this.#from[VERSION + write] === version;
    return this.#rules.hidesPending && isPending && this.#nodeOf(write) === replica;
  }

  #isPendingBefore(write: number, later: number): boolean {
    const from = this.#from;
    if (write < 0 || later < 0 || this.#nodeOf(write) !== this.#nodeOf(later)) return false;
    const arePending = from[PHASE + write] === PENDING && from[PHASE + later] === PENDING;
    return arePending && from[RANK + from[VERSION + write]] < from[RANK + from[VERSION + later]];
  }

  #nodeOf(write: number): number {
    return [0, this.#terms.nodeOfY, 1][write];
  }

  #isPromised(replica: number): boolean {
    return (this.#from[PROMISED] & (1 << replica)) !== 0;
  }

  #isMajority(replicas: number): boolean {
    return 2 * countOf(replicas) > this.#terms.replicas;
  }

  #newestOf(versions: readonly number[]): number {
    return versions.reduce((newest, one) => (this.#from[RANK + one] > this.#from[RANK + newest] ? one : newest));
  }

  /** Lets the open calls take effect in any order, passes the next state on, and begins another. */
  #emit(what: string, first?: number): void {
    const to = this.#to;
    const isNews = to[OPEN] !== this.#from[OPEN] || to[IS_READING] !== this.#from[IS_READING];
    for (let pass = 0; pass < 3 && isNews; pass++)
      for (let seen = 0; seen < 4; seen++)
        for (let one = 0; one < 16; one++) {
          if ((to[LINEARIZATIONS + seen] & (1 << one)) === 0) continue;
          for (const value of [X, Y])
            if ((to[OPEN] & value) !== 0 && (one & (2 << value)) === 0)
              to[LINEARIZATIONS + seen] |= 1 << ((one & ~3) | value | (2 << value));
          if (seen === 0 && to[IS_READING] === 1) to[LINEARIZATIONS + 1 + (one & 3)] |= 1 << one;
        }
    this.#step(this.#numberOfNext(), what, first);
    to.set(this.#from);
  }

  #numberOfNext(): number {
    const name = Reflect.apply(String.fromCharCode, undefined, this.#to) as string;
    let number = this.#numbers.get(name);
    if (number === undefined) {
      number = this.#names.push(name) - 1;
      this.#numbers.set(name, number);
    }
    return number;
  }
}
