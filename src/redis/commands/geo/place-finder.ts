import type { KeySpace } from '../core/key-space.js';
import type { SortedSet } from '../sorted-sets/sorted-set.js';
import { type Area, cellsAround, distancesTo } from './areas.js';
import { boundsOfCell, type Cell, pointOfScore, quartersOf, scoresOfCell } from './geohash.js';

export interface Found {
  readonly member: string;
  readonly score: number;
  /** In the unit of the search. */
  readonly distance: number;
  /** Its position in an unsorted reply, which decides between equal distances. */
  readonly position: number;
}

/** The places of a cell, which have the ranks `[from, to)`. A place's position is its rank plus `offset`. */
interface Range {
  readonly cell: Cell;
  readonly from: number;
  readonly to: number;
  readonly offset: number;
}

/** The fuel for sorting one place. */
const SORTING_COST = 100;
/** Dividing a cell costs as much as measuring about this many places. */
const UNDIVIDED_PLACES_MAX = 32;

export interface PlaceQuery {
  readonly area: Area;
  /** In metres. */
  readonly unit: number;
  readonly count: number;
  readonly order: string | undefined;
}

/** One search for places in an area. */
export class PlaceFinder {
  readonly #keys: KeySpace;
  readonly #places: SortedSet;
  readonly #query: PlaceQuery;
  /** A distance times this is lower for a better place. */
  readonly #sign: number;
  #found: Found[] = [];
  /** Enough places have been found whose signed distances are at most this. */
  #cutOff: number = Number.POSITIVE_INFINITY;

  constructor(keys: KeySpace, places: SortedSet, query: PlaceQuery) {
    this.#keys = keys;
    this.#places = places;
    this.#query = query;
    this.#sign = query.order === 'DESC' ? -1 : 1;
  }

  /** The first places that it meets. */
  findAny(): Found[] {
    const { count, order } = this.#query;
    for (const range of this.#ranges()) if (this.#found.length < count) this.#measure(range, count);
    if (order !== undefined) this.#keepBest();
    return this.#found;
  }

  /** The nearest or farthest places, by branch and bound: it skips each cell that cannot hold a better place than those found. */
  findBest(): Found[] {
    this.#descend(this.#ranges());
    this.#keepBest();
    return this.#found;
  }

  #ranges(): Range[] {
    const cells = new Map(cellsAround(this.#query.area).map((cell) => [scoresOfCell(cell)[0], cell]));
    return [...cells.values()].map((cell, at) => {
      const [from, to] = scoresOfCell(cell).map((score) => this.#places.rankOf(score, ''));
      return { cell, from, to, offset: at * this.#places.count };
    });
  }

  #descend(ranges: readonly Range[]): void {
    const { area, unit, count } = this.#query;
    const candidates = ranges.flatMap((range) => {
      const [nearest, farthest] = distancesTo(boundsOfCell(range.cell), area.centre);
      if (range.from === range.to || nearest > area.reachMax) return [];
      return { range, best: (this.#sign > 0 ? nearest : -farthest) / unit };
    });
    for (const { range, best } of candidates.sort((one, other) => one.best - other.best)) {
      if (best > this.#cutOff) return;
      const quarters = range.to - range.from > UNDIVIDED_PLACES_MAX ? this.#divide(range) : [];
      if (quarters.length !== 0) this.#descend(quarters);
      else this.#measure(range, Number.POSITIVE_INFINITY);
      if (this.#found.length >= (Number.isFinite(this.#cutOff) ? 2 * count : count)) this.#keepBest();
    }
  }

  #divide({ cell, from, to, offset }: Range): Range[] {
    const quarters = quartersOf(cell);
    const starts = quarters.map((quarter, at) => (at === 0 ? from : this.#places.rankOf(scoresOfCell(quarter)[0], '')));
    return quarters.map((quarter, at) => ({ cell: quarter, from: starts[at], to: starts[at + 1] ?? to, offset }));
  }

  /** Stops when `most` places have been found. */
  #measure({ from, to, offset }: Range, most: number): void {
    const { area, unit } = this.#query;
    let position = offset + from;
    this.#places.eachWhile(from, to, (member, score) => {
      this.#keys.spend(area.cost);
      const metres = area.distanceTo(pointOfScore(score));
      if (metres !== undefined && (this.#sign * metres) / unit <= this.#cutOff)
        this.#found.push({ member, score, distance: metres / unit, position });
      position++;
      return this.#found.length < most;
    });
  }

  #keepBest(): void {
    const [sign, { count }] = [this.#sign, this.#query];
    this.#keys.spend(this.#found.length * SORTING_COST);
    this.#found.sort((one, other) => sign * (one.distance - other.distance) || one.position - other.position);
    this.#found = this.#found.slice(0, count);
    if (this.#found.length === count) this.#cutOff = sign * this.#found[count - 1].distance;
  }
}
