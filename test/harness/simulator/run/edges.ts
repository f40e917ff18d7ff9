import type { SimRandom } from '../world/sim-random.js';
import type { Profile } from './profile.js';

export const KEY_BYTES_MAX = 4096;
export const SEGMENT_BYTES_MIN = 262_144;
/** The share of runs that meet each edge. */
const EDGE_SHARE = 0.08;

/** The extremes at which every load can still do its work. The scenario `smallest-settings` has the others. */
const EDGES: readonly ((profile: Profile) => Partial<Profile>)[] = [
  () => ({ partitions: 1 }),
  () => ({ syncIntervalMs: 1 }),
  () => ({ keys: 1, serialKeys: 1 }),
  ({ keys, counters }) => ({ keyBytes: KEY_BYTES_MAX, keys: Math.min(keys, 12), counters: Math.min(counters, 5) }),
  ({ segmentBytes }) => ({ segmentBytes: Math.min(segmentBytes, SEGMENT_BYTES_MIN) }),
];

/** Takes some settings of a load to their extremes. */
export function atEdges(profile: Profile, random: SimRandom): Profile {
  return Object.assign({}, profile, ...EDGES.filter(() => random.chance(EDGE_SHARE)).map((edge) => edge(profile)));
}
