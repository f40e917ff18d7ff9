import { decodeManifest, MANIFEST_PATH } from '../../../../src/storage/log/manifest.js';
import type { Segment } from '../../../../src/storage/log/segment.js';
import { segmentPath } from '../../../../src/storage/log/segment-header.js';
import type { Journal } from '../checks/journal.js';
import type { SimCluster } from '../world/sim-cluster.js';
import type { SimDiskImage } from '../world/sim-disk-image.js';
import { storedAt } from '../world/sim-encryption.js';
import type { SimFile } from '../world/sim-file.js';
import type { SimRandom } from '../world/sim-random.js';
import type { SimWorld } from '../world/sim-world.js';
import { flipInFile, flipInMemory, places } from './flip-bits.js';

const FLIPS_MAX = 3;
/** Time after which a supervisor restarts a node that has ended. */
const START_AGAIN_MS = 200;

/** A bit that was flipped in memory. */
interface Flip {
  readonly segment: Segment;
  readonly offset: number;
  readonly bit: number;
}

/**
 * Flips bits in one replica: either in its memory, which ends the node, or in its files. A node with a damaged file
 * must not end before it has found the damage.
 */
export class BitRot {
  readonly #world: SimWorld;
  readonly #cluster: SimCluster;
  readonly #journal: Journal;
  readonly #random: SimRandom;
  readonly #victim: string;
  readonly #isInFiles: boolean;
  #flips: Flip[] = [];
  /** The file that was damaged last. It outlasts its segment in memory, until the manifest no longer lists it. */
  #damaged: { readonly id: number; readonly file: SimFile } | undefined;

  constructor(world: SimWorld, cluster: SimCluster, journal: Journal) {
    this.#world = world;
    this.#cluster = cluster;
    this.#journal = journal;
    this.#random = world.random.fork('bit-rot');
    this.#victim = this.#random.pick(cluster.names);
    this.#isInFiles = this.#random.chance(0.4);
  }

  /** Whether no bit is flipped any more. */
  get isHealed(): boolean {
    if (!this.#cluster.members.includes(this.#victim)) return true;
    return this.#flips.every(({ segment }) => segment.retired) && !this.hasDamagedFile(this.#victim);
  }

  /** Whether this node has flipped bits in memory, which excuses any crash. */
  hasFlippedMemory(name: string): boolean {
    return name === this.#victim && this.#flips.length > 0;
  }

  /** Whether this node has yet to find and repair a damaged file. It could not start again with that. */
  hasDamagedFile(name: string): boolean {
    if (name !== this.#victim || this.#damaged === undefined) return false;
    const { id, file } = this.#damaged;
    const disk = this.#world.disk(name);
    return disk.file(storedAt(disk, segmentPath(id)).path) === file && !isSpare(disk, id);
  }

  /** Call when the disk of a node is wiped. */
  forget(name: string): void {
    if (name !== this.#victim) return;
    this.#damaged = undefined;
    this.#world.disk(name).isDamaged = false;
  }

  /** Flips some bits of durable records, unless earlier flips are not healed yet. */
  inject(): void {
    const store = this.#world.isRunning(this.#victim) ? this.#cluster.node(this.#victim).store : undefined;
    if (store === undefined || !this.isHealed || !this.#cluster.members.includes(this.#victim)) return;
    const random = this.#random;
    const durable = places(store).filter(({ segment, offset, bytes }) => offset + bytes <= segment.durableOffset);
    const possible = this.#isInFiles ? durable.filter(({ segment }) => segment.sealed) : durable;
    if (possible.length === 0) return;
    this.#flips = [];
    this.#world.disk(this.#victim).isDamaged = true;
    for (let count = this.#isInFiles ? 1 : 1 + random.below(FLIPS_MAX); count > 0; count--) {
      const place = random.pick(possible);
      const byte = random.below(place.bytes);
      const bit = random.below(8);
      this.#journal.note(place.key, () => `bit rot at ${this.#victim}: byte ${byte} of the record`);
      this.#world.faults.bump('bit-flipped');
      if (this.#isInFiles) {
        const file = flipInFile(this.#world.disk(this.#victim), place, byte, bit);
        this.#damaged = { id: place.segment.id, file };
      } else {
        flipInMemory(place, byte, bit);
        this.#flips.push({ segment: place.segment, offset: place.offset + byte, bit });
      }
    }
  }

  /** Call before a process ends. Undoes the flips in memory for the checks, and schedules the restart. */
  onEnd(name: string): void {
    if (!this.hasFlippedMemory(name)) return;
    // The memory of a retired segment may hold another one by now.
    for (const { segment, offset, bit } of this.#flips) if (!segment.retired) segment.bytes[offset] ^= 1 << bit;
    this.#flips = [];
    this.#world.disk(name).isDamaged = false;
    this.#world.at(this.#world.nowMs + START_AGAIN_MS, () => {
      if (!this.#world.isRunning(name)) this.#cluster.start([name]);
    });
  }
}

/** Whether the file of a segment only waits to be recycled: recovery would not read it, even after a power cut. */
function isSpare(disk: SimDiskImage, id: number): boolean {
  const file = disk.hasDurably(MANIFEST_PATH) ? disk.file(MANIFEST_PATH) : undefined;
  const manifest = file && decodeManifest(file.content());
  if (manifest === undefined) return false;
  return id < manifest.nextSegmentId && !manifest.segments.some((listed) => listed.id === id && !listed.compressed);
}
