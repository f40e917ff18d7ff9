import { History, type Target } from '../../../../src/backup/history/history.js';
import type { Retention } from '../../../../src/backup/history/prune.js';
import { holdName, partsOf, type RestorePoint } from '../../../../src/backup/history/restore-point.js';
import type { BackUpOptions } from '../../../../src/backup/take/back-up.js';
import type { SimRandom } from '../world/sim-random.js';
import type { BackupBucket } from './backup-bucket.js';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

type Run = Pick<BackUpOptions, 'target' | 'keep' | 'nowMs'>;

/**
 * A schedule whose runs are hours or weeks apart by its own clock, and may be killed, while its objects rot. It checks that
 * no damage is shared for a day, that no pause empties the target, that no loss of keys is pruned unannounced, and that
 * a restore point stays while a restore holds it.
 */
export class BackupSchedule {
  readonly #bucket: BackupBucket;
  readonly #random: SimRandom;
  readonly #onBroken: (sentence: string) => void;
  readonly #keep: Retention;
  readonly #damagedAtMs: Map<string, number> = new Map();
  #points: readonly RestorePoint[] = [];
  #nowMs = 0;

  constructor(bucket: BackupBucket, random: SimRandom, onBroken: (sentence: string) => void) {
    this.#bucket = bucket;
    this.#random = random;
    this.#onBroken = onBroken;
    this.#keep = random.pick([{ count: 1 }, { ageMs: DAY_MS }]);
  }

  /** Has `backUp` take the next backup, and checks the target, however that ends. */
  async next(backUp: (run: Run) => Promise<unknown>): Promise<void> {
    this.#nowMs += this.#random.pick([1, 8, 12, 12, 500]) * HOUR_MS;
    const [target, before] = [this.#bucket.target(false), this.#points];
    const held = this.#random.chance(0.3) ? before.at(0) : undefined;
    if (held !== undefined) await target.store.write(holdName(held.id, this.#nowMs + HOUR_MS / 2, '0'), Buffer.of());
    try {
      await backUp({ target: this.#bucket.target(true), keep: this.#keep, nowMs: () => this.#nowMs });
    } finally {
      this.#points = (await (await History.read(target)).points()).flatMap((point) => ('damage' in point ? [] : point));
      if (held !== undefined && !this.#points.some(({ id }) => id === held.id))
        this.#onBroken(`restore point ${held.id} is pruned while a restore holds it`);
      const newest = this.#points.at(-1);
      if (newest !== undefined) {
        this.#checkSharing(newest);
        this.#checkPruning(before);
        await this.#damage(target, this.#random.pick(partsOf(newest)).object);
      }
    }
  }

  #checkSharing(newest: RestorePoint): void {
    for (const { object } of partsOf(newest))
      if (Date.parse(newest.begun) - (this.#damagedAtMs.get(object) ?? this.#nowMs) >= DAY_MS)
        this.#onBroken(`restore point ${newest.id} shares ${object}, which has been damaged for a day`);
  }

  #checkPruning(before: readonly RestorePoint[]): void {
    const last = before.at(-1);
    if (last === undefined || this.#points.some(({ id }) => id === last.id)) return;
    if ('ageMs' in this.#keep) this.#onBroken(`restore point ${last.id} is pruned for its age by the very next backup`);
    const { keys: left, unfinished } = this.#points[this.#points.length - 1];
    for (const [database, keys] of Object.entries(last.keys ?? {}))
      if (left !== undefined && !unfinished?.includes(Number(database)) && keys > 2 * (left[Number(database)] ?? 0))
        this.#onBroken(
          `restore point ${last.id} is pruned by the first backup that lacks its keys of database ${database}`,
        );
  }

  async #damage({ store }: Target, object: string): Promise<void> {
    const bytes = await store.read(object);
    if (bytes === undefined || this.#damagedAtMs.has(object)) return;
    const at = this.#random.below(bytes.length);
    await store.write(object, bytes.with(at, bytes[at] ^ 1));
    this.#damagedAtMs.set(object, this.#nowMs);
  }
}
