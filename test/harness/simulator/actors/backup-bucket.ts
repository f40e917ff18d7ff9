import { decodeManifest } from '../../../../src/backup/backup-manifest.js';
import type { Target } from '../../../../src/backup/history/history.js';
import {
  idOfManifest,
  manifestName,
  partsOf,
  type RestorePoint,
} from '../../../../src/backup/history/restore-point.js';
import { ObjectStoreError } from '../../../../src/ports/object-store.js';
import { MemoryBucket } from '../../support/memory-store.js';
import type { SimRandom } from '../world/sim-random.js';

const KILL_CHANCE = 0.004;
const STALL_CHANCE = 0.02;
const STALL_MS = 800;

/**
 * A bucket whose requests are slow, and whose users are killed. It checks at every change that each restore point has all
 * its objects, that none is overwritten, and that the newest stays.
 */
export class BackupBucket {
  readonly #bucket: MemoryBucket = new MemoryBucket();
  /** The objects of each restore point. */
  readonly #points: Map<number, readonly string[]> = new Map();
  readonly #random: SimRandom;
  readonly #pause: (ms: number) => Promise<void>;
  readonly #onBroken: (sentence: string) => void;

  constructor(random: SimRandom, pause: (ms: number) => Promise<void>, onBroken: (sentence: string) => void) {
    this.#random = random;
    this.#pause = pause;
    this.#onBroken = onBroken;
    this.#bucket.onChange = (name, bytes) => (bytes === undefined ? this.#onRemove(name) : this.#onWrite(name, bytes));
  }

  /** The bucket for one run. From the kill of a mortal one on, all its requests fail. */
  target(isMortal: boolean): Target {
    const random = this.#random;
    let isKilled = false;
    const store = this.#bucket.store(async () => {
      await this.#pause(random.between(0, random.chance(STALL_CHANCE) ? STALL_MS : 2));
      isKilled ||= isMortal && random.chance(KILL_CHANCE);
      if (isKilled) throw new ObjectStoreError('the process was killed');
    });
    return { name: 'bucket', store };
  }

  #onWrite(name: string, bytes: Uint8Array): void {
    const id = idOfManifest(name);
    if (id === undefined || name !== manifestName(id)) return;
    if (this.#bucket.objects.has(name)) this.#onBroken(`restore point ${id} is overwritten`);
    // A run that has stood still may write an id that was pruned. It must then withdraw it, or find it whole.
    if (id < Math.max(...this.#points.keys())) return;
    const objects = partsOf(decodeManifest<RestorePoint>(bytes, name) as RestorePoint).map(({ object }) => object);
    const missing = objects.find((object) => !this.#bucket.objects.has(object));
    if (missing !== undefined) this.#onBroken(`restore point ${id} is completed without ${missing}`);
    this.#points.set(id, objects);
  }

  #onRemove(name: string): void {
    const id = idOfManifest(name);
    if (id === Math.max(...this.#points.keys())) this.#onBroken(`the newest restore point, ${id}, is removed`);
    if (id !== undefined) this.#points.delete(id);
    for (const [point, objects] of this.#points)
      if (objects.includes(name)) this.#onBroken(`${name} is removed, which restore point ${point} needs`);
  }
}
