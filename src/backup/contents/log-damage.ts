import { partitionOfHash, type WireTopology } from '@memdb/protocol';
import { preferenceListOf } from '../../cluster/epochs/epoch-roles.js';
import { describeDatabase } from '../../model/database-names.js';
import { isAtomicDatabase } from '../../model/database-prefix.js';
import { majorityOf } from '../../model/majority.js';
import { rootKeyOf } from '../../model/root-keys.js';
import type { LocalBackup } from '../local-backup.js';
import { describeDamage } from '../verify-backup.js';

/** What the whole logs of a damaged backup are still sure to hold. */
export class LogDamage {
  /** The numbers of the nodes whose logs are damaged. */
  readonly nodes: readonly number[];
  /** Names the damaged objects. */
  readonly lines: readonly string[];
  readonly #atomicDatabases: readonly number[];
  /** Undefined if no log tells the replicas of the backup's epoch. All partitions are at risk then. */
  readonly #topology: WireTopology | undefined;
  /** The partitions in which a quorum may have had none of the nodes with whole logs. */
  readonly #atRisk: Set<number> = new Set();

  constructor({ directory, manifest }: LocalBackup, topology: WireTopology | undefined) {
    const damage = manifest.nodes.map(({ segments }) => segments.flatMap((segment) => segment.damage ?? []));
    const numbers = manifest.nodes.map(({ number }) => number);
    this.nodes = numbers.filter((_, log) => damage[log].length > 0);
    this.lines = describeDamage(directory, damage.flat());
    this.#atomicDatabases = Object.keys(manifest.keys ?? {})
      .map(Number)
      .filter(isAtomicDatabase);
    if (topology?.epoch !== manifest.epoch) return;
    this.#topology = topology;
    const { partitions, owners, replicas } = topology;
    const whole = new Set(numbers.filter((_, log) => damage[log].length === 0));
    for (let partition = 0; partition < partitions; partition++) {
      const lacking = preferenceListOf(owners, replicas, partition).filter((node) => !whole.has(node));
      if (lacking.length >= majorityOf(replicas)) this.#atRisk.add(partition);
    }
  }

  isAtRisk(partition: number): boolean {
    return this.#topology === undefined || this.#atRisk.has(partition);
  }

  /** Says what may be lost of one database, or of all. Undefined if the whole logs have every write acknowledged at quorum. */
  lossIn(database: number | undefined): string | undefined {
    const topology = this.#topology;
    const lossOf = (what: string): string =>
      `keys may be missing or outdated, and deleted ones may be back, in ${what}`;
    if (topology === undefined) return lossOf('all databases');
    const { partitions, hashSeed, applications } = topology;
    const isAtRisk = (one: number): boolean =>
      this.isAtRisk(partitionOfHash(rootKeyOf(one, hashSeed).hash, partitions));
    if (database !== undefined && isAtomicDatabase(database))
      return isAtRisk(database) ? lossOf(describeDatabase(applications?.all, database)) : undefined;
    if (this.#atRisk.size === 0) return undefined;
    const share = `${this.#atRisk.size} of the ${partitions} partitions of`;
    if (database !== undefined) return lossOf(`${share} database ${database}`);
    const atomic = this.#atomicDatabases
      .filter(isAtRisk)
      .map((one) => `, and in ${describeDatabase(applications?.all, one)}`);
    return lossOf(`${share} the counters and databases 0 to 15${atomic.join('')}`);
  }
}
