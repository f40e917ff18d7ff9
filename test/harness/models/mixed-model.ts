import type { Model, OnStep } from './explore.js';
import { isMajority } from './layout.js';
import { Steps } from './steps.js';

/**
 * Models a plain write W racing a compare-and-set C on one key with the acceptors R0 R1 R2
 * (docs/design/serial-keys.md#a-promise-refuses-plain-writes). W is sent to all of them; once one reports that the key
 * is serial, W's coordinator retries it as a round. Each ballot belongs to a different coordinator and carries C, W,
 * both in either order, or only a read; these may be retries of operations in an earlier ballot. C replaces any value.
 *
 * A proposal is named by the operations applied in it, in order: `WC` is the value of C, written after W.
 */
export interface MixedRules {
  /** A replica that has promised refuses plain versions, even if it has accepted nothing. */
  readonly isPromiseFence: boolean;
  /** A replica that reports the key as serial does not count as having stored W, for a write or a read repair. */
  readonly isRefusalHeeded: boolean;
  /** If its majority has accepted nothing, a round starts from their newest plain version. */
  readonly isPlainAdopted: boolean;
  /** The stamp of that plain version is recorded as the id of an applied operation. */
  readonly isAdoptedNamed: boolean;
  /** A state keeps the ids of the operations that it has applied. */
  readonly isAppliedKnown: boolean;
  /** A proposer starts from the accepted state, if there is one. */
  readonly isAcceptedTaken: boolean;
  /** An acceptor refuses a relayed state whose ballot is below its promise. */
  readonly isRelayFenced: boolean;
  /** Acceptors that must report the same ballot to a fast read. */
  readonly fastReadVotes: number;
}

export const MIXED_RULES: MixedRules = {
  isPromiseFence: true,
  isRefusalHeeded: true,
  isPlainAdopted: true,
  isAdoptedNamed: true,
  isAppliedKnown: true,
  isAcceptedTaken: true,
  isRelayFenced: true,
  fastReadVotes: 2,
};

const ACCEPTORS = [0, 1, 2] as const;
const ALL: readonly number[] = [0b111];
const BALLOTS = [1, 2] as const;
const NOTHING = 0;
const PLAIN = 1;
/** The operations applied, in order. `w` is W without its id; `twice`: some operation was applied twice. */
const EFFECTS: readonly string[] = ['', 'W', 'C', 'WC', 'CW', 'w', 'wC', 'twice'];
const TWICE: number = EFFECTS.length - 1;
/** What a ballot may carry. */
const BATCHES: readonly string[] = ['', 'C', 'W', 'CW', 'WC'];

/** Per acceptor: the highest promised ballot. */
const PROMISED = 0;
/** Per acceptor: `NOTHING`, `PLAIN`, or `PLAIN` plus the accepted ballot. */
const HELD = 4;
/** Per acceptor: it has reported W as stored, to the coordinator or a reader. */
const STORED = 8;
/** W was acknowledged as a plain write, or returned by a read. */
const IS_SHOWN = 12;
/** W's coordinator has learned that the key is serial. */
const IS_ROUND = 13;
const FIRST_BALLOT = 14;
/** Per ballot: the acceptors that answered the current phase, the highest `HELD` promised, and the proposal. */
const ANSWERED = 0;
const BASE = 4;
/** 0: not known yet; otherwise an index of `EFFECTS`, plus one. */
const PROPOSED = 5;
/** The ballot's proposer or a fast read knows that it was decided. */
const IS_CHOSEN = 6;
const BALLOT_FIELDS = 7;

/** Field sizes for three acceptors; the fourth slot is unused. */
const each = (size: number): readonly number[] => [size, size, size, 1];
const SIZES: readonly number[] = [
  ...each(BALLOTS.length + 1),
  ...each(BALLOTS.length + 2),
  ...each(2),
  ...[2, 2],
  ...BALLOTS.flatMap(() => [...each(2), BALLOTS.length + 2, EFFECTS.length + 1, 2]),
];

export function mixedModel(rules: MixedRules): Model {
  const model = new MixedModel(rules);
  return {
    first: [0],
    broken: (state) => model.broken(state),
    next: (state, step) => model.next(state, step),
  };
}

class MixedModel {
  readonly #rules: MixedRules;
  readonly #steps: Steps = new Steps(SIZES);

  constructor(rules: MixedRules) {
    this.#rules = rules;
  }

  broken(state: number): string | undefined {
    this.#steps.at(state);
    const { fields } = this.#steps;
    let before = '';
    for (const ballot of BALLOTS) {
      const at = placeOf(ballot);
      if (fields[at + IS_CHOSEN] === 0) continue;
      const effects = EFFECTS[fields[at + PROPOSED] - 1];
      if (effects === 'twice') return 'an operation had its effect twice';
      if (!effects.startsWith(before)) return `${before} was decided, and then ${effects}`;
      if (fields[IS_SHOWN] === 1 && !/w/i.test(effects))
        return `W was acknowledged or read, and then "${effects}" decided`;
      before = effects;
    }
    return undefined;
  }

  next(state: number, step: OnStep): void {
    this.#steps.at(state, step);
    this.#write();
    this.#relay();
    for (const ballot of BALLOTS) {
      if (this.#steps.fields[placeOf(ballot) + PROPOSED] === 0) this.#prepare(ballot);
      else this.#accept(ballot);
    }
  }

  /** W may arrive at any time, from its coordinator or by read repair. */
  #write(): void {
    const steps = this.#steps;
    const { fields } = steps;
    for (const node of ACCEPTORS) {
      const held = fields[HELD + node];
      const isSerial = held > PLAIN || (this.#rules.isPromiseFence && fields[PROMISED + node] !== 0);
      if (!isSerial && fields[STORED + node] === 0) {
        steps
          .set(HELD + node, PLAIN)
          .set(STORED + node, 1)
          .take('R% stores W', node);
      }
      if (!isSerial) continue;
      if (fields[IS_ROUND] === 0)
        steps.set(IS_ROUND, 1).take('R% says that the key is serial: W becomes a round', node);
      if (!this.#rules.isRefusalHeeded && fields[STORED + node] === 0) {
        steps.set(STORED + node, 1).take('R% says that the key is serial, which counts as stored', node);
      }
    }
    if (fields[IS_SHOWN] === 0 && isMajority(ALL, steps.bits(STORED))) {
      steps.set(IS_SHOWN, 1).take('W is acknowledged, or read');
    }
  }

  /** Read repair, catch-up and anti-entropy relay one acceptor's accepted state to another. */
  #relay(): void {
    const steps = this.#steps;
    const { fields } = steps;
    for (const target of ACCEPTORS) {
      for (const source of ACCEPTORS) {
        const held = fields[HELD + source];
        const ballot = held - PLAIN;
        if (ballot < 1 || held <= fields[HELD + target]) continue;
        const promised = fields[PROMISED + target];
        if (this.#rules.isRelayFenced && ballot < promised) continue;
        steps
          .set(HELD + target, held)
          .set(PROMISED + target, Math.max(ballot, promised))
          .take('R% takes over what R% has accepted', target, source);
      }
    }
  }

  #prepare(ballot: number): void {
    const steps = this.#steps;
    const { fields } = steps;
    const at = placeOf(ballot);
    for (const node of ACCEPTORS) {
      if (fields[PROMISED + node] >= ballot) continue;
      const held = fields[HELD + node];
      const shown = held > PLAIN && !this.#rules.isAcceptedTaken ? NOTHING : held;
      steps
        .set(PROMISED + node, ballot)
        .set(at + ANSWERED + node, 1)
        .set(at + BASE, Math.max(fields[at + BASE], shown))
        .take('R% promises b%', node, ballot);
    }
    if (!isMajority(ALL, steps.bits(at + ANSWERED))) return;
    const base = this.#effectsOf(fields[at + BASE]);
    for (const batch of BATCHES) {
      if (batch.includes('W') && fields[IS_ROUND] === 0) continue;
      const proposed = this.#apply(base, batch);
      steps
        .set(at + BASE, 0)
        .set(at + PROPOSED, proposed + 1)
        .clear(at + ANSWERED)
        .take(`b% carries "${batch}" and proposes "${EFFECTS[proposed]}"`, ballot);
    }
  }

  #accept(ballot: number): void {
    const steps = this.#steps;
    const { fields } = steps;
    const at = placeOf(ballot);
    const held = PLAIN + ballot;
    for (const node of ACCEPTORS) {
      // A Prepare that comes late.
      if (fields[PROMISED + node] < ballot)
        steps.set(PROMISED + node, ballot).take('R% promises b%, too late', node, ballot);
      if (fields[at + ANSWERED + node] === 1 || fields[at + IS_CHOSEN] === 1) continue;
      if (fields[PROMISED + node] > ballot && fields[HELD + node] !== held) continue;
      steps
        .set(PROMISED + node, Math.max(ballot, fields[PROMISED + node]))
        .set(HELD + node, held)
        .set(at + ANSWERED + node, 1)
        .take('R% accepts b%', node, ballot);
    }
    if (fields[at + IS_CHOSEN] === 1) return;
    const isDecided = isMajority(ALL, steps.bits(at + ANSWERED));
    const votes = ACCEPTORS.filter((node) => fields[HELD + node] === held).length;
    if (!isDecided && votes < this.#rules.fastReadVotes) return;
    steps
      .set(at + IS_CHOSEN, 1)
      .clear(at + ANSWERED)
      .take(isDecided ? 'b% is decided' : 'b% is shown to a fast read', ballot);
  }

  #effectsOf(held: number): string {
    if (held > PLAIN) return EFFECTS[this.#steps.fields[placeOf(held - PLAIN) + PROPOSED] - 1];
    if (held === NOTHING || !this.#rules.isPlainAdopted) return '';
    return this.#rules.isAdoptedNamed ? 'W' : 'w';
  }

  /** Applies the operations that the state does not remember. Returns the result as an index of `EFFECTS`. */
  #apply(base: string, batch: string): number {
    let effects = base;
    for (const operation of batch) {
      if (this.#rules.isAppliedKnown && effects.includes(operation)) continue;
      effects += operation;
    }
    const index = EFFECTS.indexOf(effects);
    return index === -1 ? TWICE : index;
  }
}

function placeOf(ballot: number): number {
  return FIRST_BALLOT + (ballot - 1) * BALLOT_FIELDS;
}
