import { type Bounds, boundsOfCell, type Cell, cellOf, clamped, DEPTH_MAX, type Point } from './geohash.js';

/** The areas that a search may ask for, on a sphere. Lengths are metres. */

/** Redis's radius of the Earth, and half the width of the Web Mercator map. */
const [EARTH_RADIUS, HALF_EQUATOR] = [6372797.560856, 20037726.37];
const DEGREE: number = Math.PI / 180;
/** The fuel for finding a distance, and for an edge of a polygon. */
const [DISTANCE_COST, EDGE_COST] = [40, 2];

export interface Area {
  /** Distances are measured from here. */
  readonly centre: Point;
  readonly bounds: Bounds;
  /** About the distance of its farthest point, and a distance that no point of it exceeds. */
  readonly reach: number;
  readonly reachMax: number;
  /** The fuel that `distanceTo` takes. */
  readonly cost: number;
  /** Undefined for a point outside. */
  readonly distanceTo: (point: Point) => number | undefined;
}

function distanceNorthSouth(one: Point, other: Point): number {
  return EARTH_RADIUS * Math.abs(other.latitude * DEGREE - one.latitude * DEGREE);
}

/** By the haversine formula. */
export function distanceBetween(one: Point, other: Point): number {
  const across = Math.sin((other.longitude * DEGREE - one.longitude * DEGREE) / 2);
  if (across === 0) return distanceNorthSouth(one, other);
  const [from, to] = [one.latitude * DEGREE, other.latitude * DEGREE];
  const up = Math.sin((to - from) / 2);
  const haversine = up * up + Math.cos(from) * Math.cos(to) * across * across;
  return 2 * EARTH_RADIUS * Math.asin(Math.min(1, Math.sqrt(haversine)));
}

/** No point within the bounds is nearer to `from` than the first distance, or farther than the second. */
export function distancesTo(bounds: Bounds, from: Point): readonly [number, number] {
  // The places on the northern and eastern edges lie in cells beyond the map.
  const { longitude: west, latitude: south } = clamped({ longitude: bounds.west, latitude: bounds.south });
  const { longitude: east, latitude: north } = clamped({ longitude: bounds.east, latitude: bounds.north });
  const middle = { longitude: (west + east) / 2, latitude: (south + north) / 2 };
  // The way along the middle's parallel and then along a meridian, and a metre for rounding.
  const radius = (EARTH_RADIUS * DEGREE * ((east - west) * Math.cos(middle.latitude * DEGREE) + north - south)) / 2 + 1;
  const distance = distanceBetween(from, middle);
  return [distance - radius, distance + radius];
}

/** A degree of longitude is shortest at the edge that is nearer to the pole. */
function boundsAround({ longitude, latitude }: Point, halfWidth: number, halfHeight: number): Bounds {
  const up = halfHeight / EARTH_RADIUS / DEGREE;
  const across = halfWidth / EARTH_RADIUS / Math.cos((Math.abs(latitude) + up) * DEGREE) / DEGREE;
  return { west: longitude - across, east: longitude + across, south: latitude - up, north: latitude + up };
}

export function circle(centre: Point, radius: number): Area {
  const distanceTo: Area['distanceTo'] = (point) => {
    const distance = distanceBetween(centre, point);
    return distance > radius ? undefined : distance;
  };
  return {
    centre,
    bounds: boundsAround(centre, radius, radius),
    reach: radius,
    reachMax: radius,
    cost: DISTANCE_COST,
    distanceTo,
  };
}

/** Its width is measured at the latitude of each point. */
export function box(centre: Point, width: number, height: number): Area {
  const distanceTo: Area['distanceTo'] = (point) =>
    distanceNorthSouth(point, centre) > height / 2 ||
    distanceBetween(point, { longitude: centre.longitude, latitude: point.latitude }) > width / 2
      ? undefined
      : distanceBetween(centre, point);
  const bounds = boundsAround(centre, width / 2, height / 2);
  return {
    centre,
    bounds,
    reach: Math.hypot(width / 2, height / 2),
    reachMax: (width + height) / 2,
    cost: 2 * DISTANCE_COST,
    distanceTo,
  };
}

/** Its edges are straight on a flat map, and its centre is the mean of its vertices in space. */
export function polygon(vertices: readonly Point[]): Area {
  let [x, y, z] = [0, 0, 0];
  let [west, east, south, north] = [180, -180, 90, -90];
  for (const { longitude, latitude } of vertices) {
    x += Math.cos(latitude * DEGREE) * Math.cos(longitude * DEGREE);
    y += Math.cos(latitude * DEGREE) * Math.sin(longitude * DEGREE);
    z += Math.sin(latitude * DEGREE);
    [west, east] = [Math.min(west, longitude), Math.max(east, longitude)];
    [south, north] = [Math.min(south, latitude), Math.max(north, latitude)];
  }
  const centre = { longitude: Math.atan2(y, x) / DEGREE, latitude: Math.atan2(z, Math.hypot(x, y)) / DEGREE };
  const corners = [west, east].flatMap((longitude) => [south, north].map((latitude) => ({ longitude, latitude })));
  return {
    centre,
    bounds: { west, east, south, north },
    reach: Math.max(...corners.map((corner) => distanceBetween(centre, corner))),
    reachMax: distancesTo({ west, east, south, north }, centre)[1],
    cost: DISTANCE_COST + EDGE_COST * vertices.length,
    distanceTo: (point) => (isInside(vertices, point) ? distanceBetween(centre, point) : undefined),
  };
}

/** Whether a ray from the point to the east crosses an odd number of edges. */
function isInside(vertices: readonly Point[], { longitude, latitude }: Point): boolean {
  let isOdd = false;
  let from = vertices[vertices.length - 1];
  for (const to of vertices) {
    if (from.latitude > latitude !== to.latitude > latitude) {
      const across = ((from.longitude - to.longitude) * (latitude - to.latitude)) / (from.latitude - to.latitude);
      if (longitude < to.longitude + across) isOdd = !isOdd;
    }
    from = to;
  }
  return isOdd;
}

/** A cell and its neighbours, as offsets to the east and north. An unsorted reply has this order, as in Redis. */
const NEIGHBOURHOOD = [
  [0, 0],
  [0, 1],
  [0, -1],
  [1, 0],
  [-1, 0],
  [1, 1],
  [-1, 1],
  [1, -1],
  [-1, -1],
] as const;

function neighbourOf({ column, row, depth }: Cell, east: number, north: number): Cell {
  const moved = (index: number, by: number): number => (by === 0 ? index : (index + by + 2 ** depth) % 2 ** depth);
  return { column: moved(column, east), row: moved(row, north), depth };
}

/** The depth of cells that are about as large as the area. Cells are narrower near the poles. */
function depthFor({ reach, centre }: Area): number {
  if (reach === 0) return DEPTH_MAX;
  let doublings = 0;
  for (let length = reach; length < HALF_EQUATOR; length *= 2) doublings++;
  const latitude = Math.abs(centre.latitude);
  return Math.max(1, Math.min(doublings - 1 - Number(latitude > 66) - Number(latitude > 80), DEPTH_MAX));
}

/** Up to nine cells that cover an area. Some may be the same. */
export function cellsAround(area: Area): Cell[] {
  const { west, east, south, north } = area.bounds;
  const centre = clamped(area.centre);
  let cell = cellOf(centre, depthFor(area));
  const [upper, lower] = [1, -1].map((by) => boundsOfCell(neighbourOf(cell, by, by)));
  const fallsShort = upper.north < north || upper.east < east || lower.south > south || lower.west > west;
  if (fallsShort && cell.depth > 1) cell = cellOf(centre, cell.depth - 1);
  const own = boundsOfCell(cell);
  const isNeeded = (by: number, coversLower: boolean, coversUpper: boolean): boolean =>
    by === 0 || cell.depth === 1 || !(by < 0 ? coversLower : coversUpper);
  return NEIGHBOURHOOD.filter(
    ([across, up]) =>
      isNeeded(across, own.west < west, own.east > east) && isNeeded(up, own.south < south, own.north > north),
  ).map(([across, up]) => neighbourOf(cell, across, up));
}
