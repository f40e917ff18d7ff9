import {
  type LiveNode,
  masterFor,
  masterNames,
  otherSentinels,
  type SentinelClient,
  type SentinelView,
} from './live-nodes.js';
import { hostAndPort } from './sentinel-commands.js';

export type SentinelEvent = readonly [channel: string, payload: string];

/**
 * The messages that tell a client what has changed for it between two views that have live nodes.
 *
 * @param earlier the proposers that the client may have been given. It stays with any of them while that lives.
 */
export function eventsBetween(
  before: SentinelView,
  now: SentinelView,
  client: SentinelClient,
  earlier: readonly string[],
): SentinelEvent[] {
  const formerSelves = earlier.length === 0 ? [client] : earlier.map((proposer) => ({ ...client, proposer }));
  const known = new Set(otherSentinels(before).map(({ sentinel }) => sentinel));
  const added = otherSentinels(now).filter(({ sentinel }) => !known.has(sentinel));
  return [...new Set([...masterNames(now), ...masterNames(before)])].flatMap((name) => {
    const moved = formerSelves.find((one) => masterFor(before, name, one)?.data !== masterFor(now, name, one)?.data);
    const to = masterFor(now, name, client) as LiveNode;
    const from = moved === undefined ? to : (masterFor(before, name, moved) as LiveNode);
    const [old, next] = [from, to].map(({ data }) => hostAndPort(data).join(' '));
    const events = added.map(({ uuid, sentinel }): SentinelEvent => {
      return ['+sentinel', `sentinel ${uuid} ${hostAndPort(sentinel).join(' ')} @ ${name} ${next}`];
    });
    if (old === next) return events;
    // node-redis does not listen to `+switch-master`, but asks again after either `sdown`.
    const cause: SentinelEvent = now.nodes.some(({ data }) => data === from.data)
      ? ['-sdown', `master ${name} ${next}`]
      : ['+sdown', `master ${name} ${old}`];
    return [...events, cause, ['+switch-master', `${name} ${old} ${next}`]];
  });
}
