import { Namespace } from '@memdb/protocol';
import type { Node } from '../../../../src/node/node.js';
import type { Store } from '../../../../src/storage/store.js';
import { UNKNOWN_POSITION, WatchTokens } from '../../../../src/watch/watch-tokens.js';
import type { SimCluster } from '../world/sim-cluster.js';

/** By member: the token's position in its log, if it has one. Empty if the token is not for the current replicas. */
export function positionsIn({ topology }: SimCluster, prefix: string, token: string): Map<number, number> {
  if (topology === undefined) return new Map();
  const tokens = new WatchTokens(topology);
  const request = { namespace: Namespace.key, isFromNow: false, waitMs: 0, due: [] };
  const positions = tokens.positionsOf({
    ...request,
    prefix: Buffer.from(prefix),
    token: Buffer.from(token, 'base64url'),
  });
  const all = tokens.members.map((member, log) => [member, positions?.[log] ?? UNKNOWN_POSITION] as const);
  return new Map(all.filter(([, position]) => position !== UNKNOWN_POSITION));
}

/** The store of a member; undefined while it is down or has flipped bits. */
export function storeOf(cluster: SimCluster, member: number): Store | undefined {
  const { world } = cluster;
  const name = cluster.names.find((one) => world.isRunning(one) && cluster.node(one).number === member);
  return name === undefined || world.disk(name).isDamaged ? undefined : cluster.node(name).store;
}

/** By the LSN up to which a log had erased records: where it ended when it made its last page in that state. */
const pageEnds = new WeakMap<Store, Map<number, number>>();

export function noteLogPages({ store, watches }: Node): void {
  if (store === undefined || watches === undefined) return;
  const ends = new Map<number, number>();
  pageEnds.set(store, ends);
  const { pages } = watches;
  const answer = pages.answerChangedKeysQuery.bind(pages);
  pages.answerChangedKeysQuery = (requester, request, done) => {
    if (!request.waits) ends.set(store.partitionVersions.purgedLsn, store.lastLsn);
    answer(requester, request, done);
  };
}

/**
 * Checks the tokens of one watch against the logs. Each change is in several logs, so a watch that skips records of one
 * log hardly ever misses a change. These rules catch the skip itself:
 *
 * - A position is durable.
 * - A position above which the log has erased records moves only with a `gap` event, or within a page that was made
 *   before they were erased: a request may join a step that has its pages already.
 */
export class WatchedLogs {
  readonly #cluster: SimCluster;
  readonly #prefix: string;
  /** By member: a position above which its log had erased records. */
  readonly #overtaken: Map<number, number> = new Map();

  constructor(cluster: SimCluster, prefix: string) {
    this.#cluster = cluster;
    this.#prefix = prefix;
  }

  /** The positions of a token above which their logs have erased records by now. */
  overtakenOf(token: string): [member: number, position: number][] {
    return [...positionsIn(this.#cluster, this.#prefix, token)].filter(
      ([member, position]) => position < (storeOf(this.#cluster, member)?.partitionVersions.purgedLsn ?? 0),
    );
  }

  /** Records the positions that were overtaken before the request began whose events arrive now. */
  onRequest(overtaken: readonly [member: number, position: number][]): void {
    for (const [member, position] of overtaken) this.#overtaken.set(member, position);
  }

  onGap(): void {
    this.#overtaken.clear();
  }

  #hadWholePage(member: number, from: number, to: number): boolean {
    const store = storeOf(this.#cluster, member);
    return [...((store && pageEnds.get(store)) ?? [])].some(([erasedLsn, endLsn]) => erasedLsn <= from && endLsn >= to);
  }

  /** Describes the rules that the token of an event breaks. */
  faultsOf(token: string): string[] {
    return [...positionsIn(this.#cluster, this.#prefix, token)].flatMap(([member, position]) => {
      const overtaken = this.#overtaken.get(member) ?? position;
      if (position > overtaken) {
        if (!this.#hadWholePage(member, overtaken, position))
          return `has passed records that node ${member} had erased, without a gap`;
        this.#overtaken.delete(member);
      }
      const isSynced = position <= (storeOf(this.#cluster, member)?.durableLsn ?? position);
      return isSynced ? [] : `has passed records that node ${member} has not synced`;
    });
  }
}
