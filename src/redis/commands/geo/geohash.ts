/**
 * Geohashes. The map is halved `depth` times in each direction, and a cell's number interleaves the bits of its column
 * and its row. The score of a place is the number of its smallest cell.
 */

export interface Point {
  readonly longitude: number;
  readonly latitude: number;
}

export interface Cell {
  readonly column: number;
  readonly row: number;
  readonly depth: number;
}

/** Degrees. */
export interface Bounds {
  readonly west: number;
  readonly east: number;
  readonly south: number;
  readonly north: number;
}

export const DEPTH_MAX = 26;
export const LONGITUDE_MAX = 180;
/** The edge of the square Web Mercator map. */
export const LATITUDE_MAX = 85.05112878;
const ALPHABET = '0123456789bcdefghjkmnpqrstuvwxyz';

export function cellOf({ longitude, latitude }: Point, depth: number, latitudeMax: number = LATITUDE_MAX): Cell {
  const indexOf = (degrees: number, most: number): number => Math.floor(((degrees + most) / (2 * most)) * 2 ** depth);
  return { column: indexOf(longitude, LONGITUDE_MAX), row: indexOf(latitude, latitudeMax), depth };
}

export function boundsOfCell({ column, row, depth }: Cell): Bounds {
  const degreesAt = (index: number, most: number): number => (index / 2 ** depth) * (2 * most) - most;
  return {
    west: degreesAt(column, LONGITUDE_MAX),
    east: degreesAt(column + 1, LONGITUDE_MAX),
    south: degreesAt(row, LATITUDE_MAX),
    north: degreesAt(row + 1, LATITUDE_MAX),
  };
}

/** The four parts of a cell, in the order of their scores. The smallest cells have none, nor have those beyond the map's edge. */
export function quartersOf({ column, row, depth }: Cell): Cell[] {
  if (depth === DEPTH_MAX || Math.max(column, row) >= 2 ** depth) return [];
  return [0, 1, 2, 3].map((at) => ({ column: 2 * column + (at >>> 1), row: 2 * row + (at & 1), depth: depth + 1 }));
}

/** Puts a zero before each of the lowest 16 bits. */
function spread(number: number): number {
  let bits = number & 0xffff;
  bits = (bits | (bits << 8)) & 0x00ff00ff;
  bits = (bits | (bits << 4)) & 0x0f0f0f0f;
  bits = (bits | (bits << 2)) & 0x33333333;
  return (bits | (bits << 1)) & 0x55555555;
}

/** The reverse of `spread`. */
function gather(number: number): number {
  let bits = number & 0x55555555;
  bits = (bits | (bits >>> 1)) & 0x33333333;
  bits = (bits | (bits >>> 2)) & 0x0f0f0f0f;
  bits = (bits | (bits >>> 4)) & 0x00ff00ff;
  return (bits | (bits >>> 8)) & 0xffff;
}

function numberOfCell({ column, row }: Cell): number {
  return (2 * spread(column >>> 16) + spread(row >>> 16)) * 2 ** 32 + (2 * spread(column) + spread(row));
}

export function scoreOfPoint(point: Point): number {
  return numberOfCell(cellOf(point, DEPTH_MAX));
}

/** The scores `[from, to)` of the places in a cell. */
export function scoresOfCell(cell: Cell): readonly [from: number, to: number] {
  const [number, scale] = [numberOfCell(cell), 4 ** (DEPTH_MAX - cell.depth)];
  return [number * scale, (number + 1) * scale];
}

export function clamped({ longitude, latitude }: Point): Point {
  return {
    longitude: Math.max(-LONGITUDE_MAX, Math.min(longitude, LONGITUDE_MAX)),
    latitude: Math.max(-LATITUDE_MAX, Math.min(latitude, LATITUDE_MAX)),
  };
}

/** The middle of a score's cell. Any score gives a point on the map. Hot path. */
export function pointOfScore(score: number): Point {
  const [high, low] = [Math.floor(Math.trunc(score) / 2 ** 32) >>> 0, score >>> 0];
  const { west, east, south, north } = boundsOfCell({
    column: gather(high >>> 1) * 2 ** 16 + gather(low >>> 1),
    row: gather(high) * 2 ** 16 + gather(low),
    depth: DEPTH_MAX,
  });
  return clamped({ longitude: (west + east) / 2, latitude: (south + north) / 2 });
}

/** The standard geohash, whose map reaches to the poles. A score has no bits for the last of its eleven letters. */
export function geohashText(point: Point): string {
  const { column, row } = cellOf(point, DEPTH_MAX, 90);
  const number = numberOfCell({ column: column % 2 ** DEPTH_MAX, row, depth: DEPTH_MAX });
  let text = '';
  for (let shift = 2 * DEPTH_MAX - 5; shift >= 0; shift -= 5) text += ALPHABET[Math.floor(number / 2 ** shift) % 32];
  return text + ALPHABET[0];
}
