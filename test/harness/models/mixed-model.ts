import type { Model, OnStep } from './explore.js';
import { isMajority } from './layout.js';
import { Steps } from './steps.js';

/**
 * A plain write W and a compare-and-set C of one key with the acceptors R0 R1 R2
 * (docs/design/serial-keys.md#a-promise-refuses-plain-writes). W is sent to all of them; once one of them says that the
 * key is serial, its coordinator makes it a round. Each ballot is another coordinator's, and carries whatever has been
 * sent there: C, and W as a round, or copies of what an earlier ballot carried, in either order, or nothing but a read.
 * C replaces what it finds, whatever that is.
 *
 * What a ballot proposes is named by what has had its effect in it, in order: `WC` is the value of C, and W was there before.
 */
export interface MixedRules {
  /** A replica that has promised takes no plain version, though it has accepted nothing. */
  readonly isPromiseFence: boolean;
  /** A replica that says that the key is serial does not count as one that has stored W: not for a write, nor a write-back. */
  readonly isRefusalHeeded: boolean;
  /** Of a majority that has accepted nothing, the newest plain version is where the first round begins. */
  readonly isPlainAdopted: boolean;
  /** Its stamp enters as the id of an operation that was applied. */
  readonly isAdoptedNamed: boolean;
  /** A state keeps the ids of the operations that it has applied. */
  readonly isAppliedKnown: boolean;
  /** A proposer goes on from what was accepted, where anything was. */
  readonly isAcceptedTaken: boolean;
  /** A copy of another acceptor's state obeys the promise. */
  readonly isCopyFenced: boolean;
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
  isCopyFenced: true,
  fastReadVotes: 2,
};

const ACCEPTORS = [0, 1, 2] as const;
const ALL: readonly number[] = [0b111];
const BALLOTS = [1, 2] as const;
const NOTHING = 0;
const PLAIN = 1;
/** What has had its effect, in order; a small letter is W without its id, and the last one anything that was done twice. */
const EFFECTS: readonly string[] = ['', 'W', 'C', 'WC', 'CW', 'w', 'wC', 'twice'];
const TWICE: number = EFFECTS.length - 1;
/** What a ballot may carry. */
const BATCHES: readonly string[] = ['', 'C', 'W', 'CW', 'WC'];

/** The highest ballot that it has promised. */
const PROMISED = 0;
/** `NOTHING`, `PLAIN`, or the ballot that it has accepted, counted from there. */
const HELD = 4;
/** It has said that it holds W: to the coordinator, or to who reads. */
const STORED = 8;
/** W was acknowledged as a plain write, or shown to somebody who reads. */
const IS_SHOWN = 12;
/** Its coordinator was told that the key is serial. */
const IS_ROUND = 13;
const FIRST_BALLOT = 14;
/** Of each ballot: who has answered the present question, the highest `HELD` among the promises, what is proposed. */
const ANSWERED = 0;
const BASE = 4;
/** 0: not known yet; otherwise an index of `EFFECTS`, plus one. */
const PROPOSED = 5;
/** Somebody knows that it was decided: its proposer, or a fast read. */
const IS_CHOSEN = 6;
const BALLOT_FIELDS = 7;

/** Three acceptors, and none in the fourth place. */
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
    this.#copy();
    for (const ballot of BALLOTS) {
      if (this.#steps.fields[placeOf(ballot) + PROPOSED] === 0) this.#prepare(ballot);
      else this.#accept(ballot);
    }
  }

  /** Copies of W arrive at any time, from its coordinator or in the write-back of who reads. */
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

  /** Repair, catch-up and comparison bring what one acceptor has accepted to another. */
  #copy(): void {
    const steps = this.#steps;
    const { fields } = steps;
    for (const target of ACCEPTORS) {
      for (const source of ACCEPTORS) {
        const held = fields[HELD + source];
        const ballot = held - PLAIN;
        if (ballot < 1 || held <= fields[HELD + target]) continue;
        const promised = fields[PROMISED + target];
        if (this.#rules.isCopyFenced && ballot < promised) continue;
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

  /** Applies each operation that the state does not know; returns the index of the effects that there are then. */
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
