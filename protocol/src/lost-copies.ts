import type { WireTopology } from './topology.js';
import type { WireSetting } from './topology-rest.js';

/** The setting that records the number of replicas before nodes left. Older nodes pass it on unchanged. */
const COPIES_BEFORE = 'copies.before';

/**
 * How many wanted replicas of each key the cluster has lost because nodes left. It is 0 if the cluster never had
 * more, as when it was founded with fewer nodes than its replication factor.
 */
export function copiesLost({ settings, replicationFactor, replicas }: WireTopology): number {
  const before = Number(settings.find(({ name }) => name === COPIES_BEFORE)?.value ?? 0);
  return Math.max(0, Math.min(before, replicationFactor) - replicas);
}

/** The settings for the epoch `after`, with `copies.before` set if replicas were lost, and removed otherwise. */
export function withCopiesNoted(before: WireTopology, after: WireTopology): readonly WireSetting[] {
  const most = before.replicas + copiesLost(before);
  const others = after.settings.filter(({ name }) => name !== COPIES_BEFORE);
  const isLess = after.replicas < Math.min(most, after.replicationFactor);
  if (!isLess) return others;
  return [...others, { name: COPIES_BEFORE, value: String(most) }].sort((a, b) => (a.name < b.name ? -1 : 1));
}
