import { Namespace } from '@memdb/protocol';
import type { Store } from '../../../src/storage/store.js';
import { UNHEARD, WatchTokens } from '../../../src/watch/watch-tokens.js';
import type { SimCluster } from '../world/sim-cluster.js';

/** The position of a token of keys in each log that it has one in; none where the token is not for the owners of now. */
export function positionsIn({ topology }: SimCluster, prefix: string, token: string): Map<number, number> {
  if (topology === undefined) return new Map();
  const tokens = new WatchTokens(topology);
  const request = { namespace: Namespace.key, isFromNow: false, waitMs: 0, due: [] };
  const positions = tokens.positionsOf({
    ...request,
    prefix: Buffer.from(prefix),
    token: Buffer.from(token, 'base64url'),
  });
  const all = tokens.members.map((member, log) => [member, positions?.[log] ?? UNHEARD] as const);
  return new Map(all.filter(([, position]) => position !== UNHEARD));
}

/** Undefined while the member does not run, and where its disk has lost something. */
export function storeOf(cluster: SimCluster, member: number): Store | undefined {
  const { world } = cluster;
  const name = cluster.names.find((one) => world.isRunning(one) && cluster.node(one).number === member);
  return name === undefined || world.disk(name).isDamaged ? undefined : cluster.node(name).store;
}

/**
 * Holds the tokens of one watch against the logs. Each change is in several logs, so that a watch which passes over records of one
 * of them hardly ever misses the change. These rules do not wait for that day:
 *
 * - a position is on disk;
 * - a position above which its log had erased records moves by a gap only.
 */
export class WatchedLogs {
  readonly #cluster: SimCluster;
  readonly #prefix: string;
  /** By member. */
  readonly #overtaken: Map<number, number> = new Map();

  constructor(cluster: SimCluster, prefix: string) {
    this.#cluster = cluster;
    this.#prefix = prefix;
  }

  /** The positions of a token above which their logs have erased records by now. */
  overtakenOf(token: string): [member: number, position: number][] {
    return [...positionsIn(this.#cluster, this.#prefix, token)].filter(
      ([member, position]) => position < (storeOf(this.#cluster, member)?.audit.purgedLsn ?? 0),
    );
  }

  /** These were overtaken before the request began whose events come now. */
  onRequest(overtaken: readonly [member: number, position: number][]): void {
    for (const [member, position] of overtaken) this.#overtaken.set(member, position);
  }

  onGap(): void {
    this.#overtaken.clear();
  }

  /** What is wrong with the token of an event. */
  faultsOf(token: string): string[] {
    return [...positionsIn(this.#cluster, this.#prefix, token)].flatMap(([member, position]) => {
      if (position > (this.#overtaken.get(member) ?? position))
        return `has passed records that node ${member} had erased, without a gap`;
      const isSynced = position <= (storeOf(this.#cluster, member)?.durableLsn ?? position);
      return isSynced ? [] : `has passed records that node ${member} has not synced`;
    });
  }
}
