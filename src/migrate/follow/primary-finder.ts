import { formatAddress } from '../../ports/address.js';
import type { RedisAddress } from '../source/redis-address.js';
import { nameOfServer, otherServer } from '../source/redis-address.js';
import { RedisConnection, type RedisPorts, SourceError } from '../source/redis-connection.js';
import { type Info, infoOf, isReplica } from '../source/redis-servers.js';

/** How long a server may take to say what it is. */
const PROBE_TIMEOUT_MS = 2000;

/** Finds the server that goes on with the history of one that has failed, among those that it has named in `INFO`. */
export class PrimaryFinder {
  readonly #ports: RedisPorts;
  readonly #known: Map<string, RedisAddress> = new Map();
  readonly #first: RedisAddress;
  /** The user has named a replica. */
  #wantsReplica: boolean | undefined;
  /** Why each server has not answered the last search. */
  readonly #failures: Set<string> = new Set();
  current: RedisAddress;

  constructor(address: RedisAddress, ports: RedisPorts) {
    this.#ports = ports;
    this.#first = address;
    this.current = address;
    this.#known.set(formatAddress(address), address);
  }

  get addresses(): readonly RedisAddress[] {
    return [...this.#known.values()];
  }

  /** Notes the replicas or the primary of a server. */
  learn(info: Info): void {
    this.#wantsReplica ??= isReplica(info);
    const replicas = [...info.values()].map((value) => /^ip=([^,]+),port=(\d+)/.exec(value)?.slice(1) ?? []);
    for (const [host, port] of [...replicas, [info.get('master_host'), info.get('master_port')]]) {
      const address = otherServer(this.#first, host ?? '', Number(port));
      if (address.port > 0) this.#known.set(formatAddress(address), address);
    }
  }

  /**
   * Chooses `current`. It stays while it has its role and the history. Otherwise a primary with that history comes
   * first, and then the server that the user has named, whatever it holds now. Throws SourceError if none will do.
   */
  async find(history: string): Promise<void> {
    const hasHistory = (info: Info): boolean =>
      [info.get('master_replid'), info.get('master_replid2')].includes(history);
    this.#failures.clear();
    const own = await this.#probe(this.current);
    if (own !== undefined && (!own.has('master_replid') || (hasHistory(own) && this.#hasRole(own)))) return;
    const { addresses } = this;
    const infos = await Promise.all(
      addresses.map((one) => (one === this.current && own === undefined ? own : this.#probe(one))),
    );
    const isServing = (info: Info | undefined): boolean =>
      info !== undefined && info.get('master_link_status') !== 'down';
    const successor = infos.findIndex((info) => info !== undefined && !isReplica(info) && hasHistory(info));
    const chosen =
      addresses[successor] ?? (isServing(own) ? this.current : isServing(infos[0]) ? this.#first : undefined);
    if (chosen === undefined)
      throw new SourceError(
        this.current,
        ['neither it nor one of its replicas is a primary that answers', ...this.#failures].join('; '),
      );
    this.current = chosen;
  }

  #hasRole(info: Info): boolean {
    return !isReplica(info) || (this.#wantsReplica === true && info.get('master_link_status') === 'up');
  }

  /** Undefined if the server does not answer. */
  async #probe(address: RedisAddress): Promise<Info | undefined> {
    try {
      const redis = await RedisConnection.open({ ...address, timeoutMs: PROBE_TIMEOUT_MS }, this.#ports);
      const info = await infoOf(redis, 'replication').finally(() => redis.close());
      this.learn(info);
      return info;
    } catch (error) {
      if (!(error instanceof SourceError)) throw error;
      this.#failures.add(`${nameOfServer(address)}: ${error.reason}`);
      return undefined;
    }
  }
}
