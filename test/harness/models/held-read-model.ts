import type { Model, OnStep } from './explore.js';
import { isMajority } from './layout.js';
import { Steps } from './steps.js';

/**
 * Models a read that one of the acceptors R0 R1 R2 evaluates on arrival (docs/design/serial-keys.md#reads-on-arrival). The key is absent
 * at first. An opening O, a plain write W, and two ballots that each write once, race with the read. A write counts as acknowledged as soon as
 * enough acceptors have stored it.
 *
 * A state is named by its writes, in order: `O2` is what ballot 2 has built on the opening.
 */
export interface HeldReadRules {
  /** The reply waits until another acceptor has confirmed the record. */
  readonly isConfirmed: boolean;
  /** That acceptor is asked after the read has arrived. */
  readonly isAskedAfterArrival: boolean;
  /** It is asked about the record that was read, and not about one that has replaced it. */
  readonly isReadRecordCompared: boolean;
  /** It confirms only the ballot that it has accepted last. */
  readonly isLastBallotCompared: boolean;
  /** An opening is read only by a node that knows that all acceptors have taken it. */
  readonly isOpeningKnownDecided: boolean;
}

export const HELD_READ_RULES: HeldReadRules = {
  isConfirmed: true,
  isAskedAfterArrival: true,
  isReadRecordCompared: true,
  isLastBallotCompared: true,
  isOpeningKnownDecided: true,
};

const ACCEPTORS = [0, 1, 2] as const;
const ALL = 0b111;
const BALLOTS = [1, 2] as const;
/** What an acceptor holds, in the order of rank. An accepted ballot is `PLAIN` plus its number. */
const [NOTHING, OPENING, PLAIN] = [0, 1, 2];
const VERSIONS = [OPENING, PLAIN, ...BALLOTS.map((ballot) => PLAIN + ballot)];
const HELD_SIZE: number = VERSIONS.length + 1;

/** Per acceptor: the highest promised ballot, and what it holds. */
const [PROMISED, HELD] = [0, 4];
/** Per version and acceptor: it has stored that version. */
const STORED = 8;
/** Per ballot: the acceptors that have promised it, the highest `HELD` among them, and whether it is proposed. */
const FIRST_BALLOT: number = STORED + 4 * VERSIONS.length;
const [PROMISERS, BASE, IS_PROPOSED, BALLOT_FIELDS] = [0, 4, 5, 6];
/** The read's node, the version that it has read, and the highest one that was acknowledged before it arrived. */
const READER: number = FIRST_BALLOT + BALLOT_FIELDS * BALLOTS.length;
const [READ, FLOOR, IS_ANSWERED] = [READER + 1, READER + 2, READER + 3];

/** Field sizes for three acceptors; the fourth slot is unused. */
const each = (size: number): readonly number[] => [size, size, size, 1];
const SIZES: readonly number[] = [
  ...each(BALLOTS.length + 1),
  ...each(HELD_SIZE),
  ...VERSIONS.flatMap(() => each(2)),
  ...BALLOTS.flatMap(() => [...each(2), HELD_SIZE, 2]),
  ...[ACCEPTORS.length, HELD_SIZE, HELD_SIZE, 2],
];

const storedOf = (version: number): number => STORED + 4 * (version - OPENING);
const placeOf = (ballot: number): number => FIRST_BALLOT + (ballot - 1) * BALLOT_FIELDS;

export class HeldReadModel implements Model {
  readonly first: readonly number[] = [0];
  /** The states that a read has returned. */
  readonly results: Set<string> = new Set();
  readonly #rules: HeldReadRules;
  readonly #steps: Steps = new Steps(SIZES);

  constructor(rules: HeldReadRules) {
    this.#rules = rules;
  }

  broken(state: number): string | undefined {
    this.#steps.at(state);
    const { fields } = this.#steps;
    if (fields[IS_ANSWERED] === 0) return undefined;
    const [result, floor] = [this.#nameOf(fields[READ]), this.#nameOf(fields[FLOOR])];
    this.results.add(result);
    if (!result.startsWith(floor)) return `stale: ${result} was read after ${floor} was acknowledged`;
    const rival = this.#acknowledged.find((one) => one > fields[READ] && !this.#nameOf(one).startsWith(result));
    return rival === undefined ? undefined : `dirty: ${result} was read, and ${this.#nameOf(rival)} acknowledged`;
  }

  next(state: number, step: OnStep): void {
    this.#steps.at(state, step);
    const { fields } = this.#steps;
    for (const node of ACCEPTORS) {
      if (fields[PROMISED + node] === 0 && fields[HELD + node] === NOTHING) {
        this.#store(node, OPENING).take('R% takes the opening', node);
        this.#store(node, PLAIN).take('R% stores W', node);
      }
      if (fields[READ] === NOTHING) this.#arrive(node);
      else if (fields[IS_ANSWERED] === 0) this.#confirm(node);
    }
    for (const ballot of BALLOTS) this.#runBallot(ballot);
  }

  #runBallot(ballot: number): void {
    const steps = this.#steps;
    const { fields } = steps;
    const at = placeOf(ballot);
    const isProposed = fields[at + IS_PROPOSED] === 1;
    if (!isProposed && isMajority([ALL], steps.bits(at + PROMISERS)))
      steps
        .clear(at + PROMISERS)
        .set(at + IS_PROPOSED, 1)
        .take('b% is proposed', ballot);
    for (const node of ACCEPTORS) {
      const promised = fields[PROMISED + node];
      if (isProposed && promised <= ballot)
        this.#store(node, PLAIN + ballot)
          .set(PROMISED + node, ballot)
          .take('R% accepts b%', node, ballot);
      else if (!isProposed && promised < ballot)
        steps
          .set(PROMISED + node, ballot)
          .set(at + PROMISERS + node, 1)
          .set(at + BASE, Math.max(fields[at + BASE], fields[HELD + node]))
          .take('R% promises b%', node, ballot);
    }
  }

  #store(node: number, version: number): Steps {
    return this.#steps.set(HELD + node, version).set(storedOf(version) + node, 1);
  }

  #arrive(node: number): void {
    const steps = this.#steps;
    const held = steps.fields[HELD + node];
    const acknowledged = this.#acknowledged;
    const mayReadOpening = !this.#rules.isOpeningKnownDecided || acknowledged.includes(OPENING);
    if (held <= PLAIN && !(held === OPENING && mayReadOpening)) return;
    steps
      .set(READER, node)
      .set(READ, held)
      .set(FLOOR, acknowledged.at(-1) ?? NOTHING)
      .take('the read arrives at R%', node);
  }

  #confirm(node: number): void {
    const steps = this.#steps;
    const { fields } = steps;
    const { isConfirmed, isAskedAfterArrival, isReadRecordCompared, isLastBallotCompared } = this.#rules;
    const compared = isReadRecordCompared ? fields[READ] : fields[HELD + fields[READER]];
    const held = fields[HELD + node];
    const hasHeld = fields[storedOf(compared) + node] === 1;
    const agrees = held === compared || (!isAskedAfterArrival && hasHeld) || (!isLastBallotCompared && held > compared);
    if (!isConfirmed || (agrees && node !== fields[READER])) steps.set(IS_ANSWERED, 1).take('R% confirms', node);
  }

  /** In the order of rank. */
  get #acknowledged(): number[] {
    return VERSIONS.filter((version) => {
      const holders = this.#steps.bits(storedOf(version));
      return version === OPENING ? holders === ALL : isMajority([ALL], holders);
    });
  }

  #nameOf(version: number): string {
    if (version <= PLAIN) return ['', 'O', 'W'][version];
    return `${this.#nameOf(this.#steps.fields[placeOf(version - PLAIN) + BASE])}${version - PLAIN}`;
  }
}
