import { channelSpaceOf, spaceOfName } from '../../model/channel-space.js';
import { type AllEndpoints, type Caller, type ClusterQuery, QUESTION_BYTES_MAX } from '../admin/all-endpoints.js';
import { ownerOfScripts } from '../commands/core/scripts.js';
import type { SubscriptionCounts } from '../endpoint/subscriptions.js';

/** What only the connections of a shard's port ask the other nodes. */

/** With a script's source it caches that script, and without arguments it empties the cache. */
export const CHANGE_SCRIPTS: ClusterQuery<null> = {
  name: 'script',
  answer({ scripts }, { key }, [source]) {
    if (source === undefined) scripts.forgetAll();
    else scripts.keep(scripts.add(source), ownerOfScripts(key.rights));
    return null;
  },
};

/** A load balancer may pick another node next time. A script that is too long for a question gets NOSCRIPT there. */
export async function changeScriptsAtAllNodes(endpoints: AllEndpoints, caller: Caller, source?: string): Promise<void> {
  if (source === undefined) await endpoints.ask(CHANGE_SCRIPTS, caller, []);
  else if (source.length < QUESTION_BYTES_MAX) await endpoints.ask(CHANGE_SCRIPTS, caller, [source]);
}

/** The number of subscribers of each topic in the caller's channel space. Arguments choose some topics. */
export const COUNT_SUBSCRIBERS: ClusterQuery<[topic: string, count: number][]> = {
  name: 'pubsub',
  isByAddress: true,
  answer({ clients }, { key }, chosen) {
    const [space, wanted] = [channelSpaceOf(key.rights), new Set(chosen)];
    const counts = new Map<string, number>();
    for (const { topics } of clients())
      for (const topic of topics())
        if (wanted.size === 0 ? spaceOfName(topic.slice(1)) === space : wanted.has(topic))
          counts.set(topic, (counts.get(topic) ?? 0) + 1);
    return [...counts];
  },
};

/** The subscriptions of the connections to the caller's address. Clients add up what all addresses of the map say. */
export async function subscriptionsAtAddress(
  endpoints: AllEndpoints,
  caller: Caller,
  topics: readonly string[],
): Promise<SubscriptionCounts> {
  const counts = new Map<string, number>();
  for (const [topic, count] of (await endpoints.ask(COUNT_SUBSCRIBERS, caller, topics)).flat())
    counts.set(topic, (counts.get(topic) ?? 0) + count);
  return {
    countOf: (topic) => counts.get(topic) ?? 0,
    namesOf: (kind) => [...counts.keys()].flatMap((topic) => (topic[0] === kind ? [topic.slice(1)] : [])),
  };
}
