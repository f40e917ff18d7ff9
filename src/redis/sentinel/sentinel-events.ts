import { type LiveNode, masterFor, masterNames, otherSentinels, type SentinelView } from './live-nodes.js';
import { hostAndPort } from './sentinel-commands.js';

export type SentinelEvent = readonly [channel: string, payload: string];

/** The messages that tell the client at `clientHost` what has changed for it between two views that have live nodes. */
export function eventsBetween(before: SentinelView, now: SentinelView, clientHost: string): SentinelEvent[] {
  const known = new Set(otherSentinels(before).map(({ sentinel }) => sentinel));
  const added = otherSentinels(now).filter(({ sentinel }) => !known.has(sentinel));
  return [...new Set([...masterNames(now), ...masterNames(before)])].flatMap((name) => {
    const from = masterFor(before, name, clientHost) as LiveNode;
    const to = masterFor(now, name, clientHost) as LiveNode;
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
