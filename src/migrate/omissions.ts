import type { JsonObject } from '../terminal/json-value.js';
import { describeKey, describeLibrary } from './entry.js';
import { type KeyAddress, placeOf } from './key-address.js';
import { type Feature, whyLacking } from './known-commands.js';

/** Maximum number of entries of each kind that an import lists individually; further ones are only counted. */
const REFUSALS_LISTED_MAX = 100;
const OMISSIONS_LISTED_MAX = 10;

export const NOUNS: Readonly<Record<Feature, readonly [one: string, many: string]>> = {
  consumerGroups: ['consumer group', 'consumer groups'],
  fieldExpiries: ['expiry of a hash field', 'expiries of hash fields'],
  libraries: ['function library', 'function libraries'],
};

export function countWithNoun(count: number, one: string, many = `${one}s`): string {
  return `${count} ${count === 1 ? one : many}`;
}

/** Counts and names all that an import does not store. */
export class Omissions {
  readonly #note: (text: string) => void;
  readonly #refusals: { place: string; reason: string }[] = [];
  readonly #otherTypes: Map<string, number> = new Map();
  readonly #omitted: Map<Feature, { count: number; places: string[] }> = new Map();
  readonly #losses: string[] = [];
  refused = 0;

  /** `note` gets a line for each of the first ones. */
  constructor(note: (text: string) => void) {
    this.#note = note;
  }

  readonly onRefused = (place: string, reason: string): void => {
    if (++this.refused > REFUSALS_LISTED_MAX) return;
    this.#refusals.push({ place, reason });
    this.#note(`${place}: ${reason}`);
  };

  readonly onOmitted = (omission: Feature, count: number, address: KeyAddress): void =>
    this.#omit(omission, count, describeKey(placeOf(address).name));

  onLibraryOmitted(code: string): void {
    this.#omit('libraries', 1, describeLibrary(code));
  }

  /** Notes that the cluster has not kept all that was stored. */
  onLoss(clause: string): void {
    this.#losses.push(clause);
  }

  onOtherType(type: string): void {
    this.#otherTypes.set(type, (this.#otherTypes.get(type) ?? 0) + 1);
  }

  #omit(omission: Feature, count: number, place: string): void {
    const omitted = this.#omitted.get(omission) ?? { count: 0, places: [] };
    this.#omitted.set(omission, omitted);
    omitted.count += count;
    if (omitted.places.length === OMISSIONS_LISTED_MAX || omitted.places.includes(place)) return;
    omitted.places.push(place);
    this.#note(
      omission === 'libraries'
        ? `${place} is left out`
        : `${place} is stored without ${countWithNoun(count, ...NOUNS[omission])}`,
    );
  }

  /** Whether every key was stored. */
  hasAllKeys(skipsOtherTypes: boolean): boolean {
    return this.refused === 0 && this.#losses.length === 0 && (this.#otherTypes.size === 0 || skipsOtherTypes);
  }

  get document(): JsonObject {
    const counts = [...this.#omitted].map(([name, { count }]) => [
      name === 'libraries' ? 'librariesLeftOut' : name,
      count,
    ]);
    const otherTypes = Object.fromEntries(this.#otherTypes);
    return {
      refused: this.refused,
      refusals: this.#refusals,
      otherTypes,
      ...(this.#losses.length > 0 && { losses: this.#losses }),
      ...Object.fromEntries(counts),
    };
  }

  /** The clauses of a summary. */
  get clauses(): string[] {
    const types = [...this.#otherTypes].map(([type, count]) => `${count} of type ${type}`).join(', ');
    return [
      ...(this.refused === 0 ? [] : [`${this.refused} refused`]),
      ...(types === '' ? [] : [`not read, since MemDB has no such type: ${types}`]),
      ...[...this.#omitted].map(
        ([omission, { count }]) =>
          `${countWithNoun(count, ...NOUNS[omission])} left out, since ${whyLacking(omission)}`,
      ),
      ...this.#losses,
    ];
  }
}
