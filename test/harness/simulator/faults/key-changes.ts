import type { EncryptionKey, EncryptionKeys } from '../../../../src/model/file-cipher.js';
import type { Disk } from '../../../../src/ports/disk.js';
import { convertLog } from '../../../../src/storage/encryption/convert-log.js';
import { isSegmentPath, withoutSuffix } from '../../../../src/storage/encryption/stored-files.js';
import { isManifestMarked, MANIFEST_PATH } from '../../../../src/storage/log/manifest.js';
import type { SimDiskImage } from '../world/sim-disk-image.js';
import { allowEncryption, SIM_ENCRYPTION_KEYS } from '../world/sim-encryption.js';
import { SimFile } from '../world/sim-file.js';
import type { SimRandom } from '../world/sim-random.js';
import { SimWorld } from '../world/sim-world.js';

const ENCRYPTING_SHARE = 1 / 4;
/** Tests and planted bugs rely on the schedules of the seeds up to this one. */
const FIXED_SEED_MAX = 1000;
const CHANGE_CHANCE = 0.6;

/** Whether the nodes of a run encrypt. It draws nothing from the run's other generators. */
export function drawEncryption(world: SimWorld, asked: boolean | undefined): boolean {
  return asked ?? (world.seed > FIXED_SEED_MAX && world.random.fork('encryption').chance(ENCRYPTING_SHARE));
}

/**
 * An operator who turns encryption on, rotates the key or turns it off while a node is down, and drops the old keys as
 * soon as the node has started. Crashes interrupt the conversion, and the next attempt may have yet another key.
 */
export class KeyChanges {
  readonly #world: SimWorld;
  readonly #random: SimRandom;
  readonly #mayLosePower: boolean;
  /** The lines of each node's key file; undefined is `none`. */
  readonly #lines: Map<string, (EncryptionKey | undefined)[]> = new Map();

  constructor(world: SimWorld, mayLosePower: boolean) {
    this.#world = world;
    this.#random = world.random.fork('key-changes');
    this.#mayLosePower = mayLosePower;
  }

  /** Call before a process starts. Returns its key file. */
  onStarting(name: string): EncryptionKeys {
    const [image, random] = [this.#world.disk(name), this.#random];
    allowEncryption(image);
    if (!this.#lines.has(name)) this.#change(name);
    // A conversion needs room, and not every caller tries a start again.
    const mayChange = image.has(MANIFEST_PATH) && image.freeBytes() === Number.POSITIVE_INFINITY;
    while (mayChange && random.chance(CHANGE_CHANCE)) {
      this.#change(name);
      this.#world.faults.bump('key-changed');
      if (random.chance(0.3)) break;
      const steps = random.below(2 * image.paths().length + 4);
      const isCut = convertUntilCrash(image, this.#keysOf(name), random, steps);
      if (isCut) this.#world.faults.bump('conversion-cut');
      if (this.#mayLosePower && random.chance(0.7)) image.losePower();
      if (isCut) checkOlderReleaseRefuses(name, image);
      else this.check(name);
    }
    return this.#keysOf(name);
  }

  /** Call when a process has read its log. */
  onStarted(name: string): void {
    this.#lines.set(name, this.#lines.get(name)?.slice(0, 1) ?? []);
    this.check(name);
  }

  /** Call before a process ends. Throws unless all its files are under its first key. */
  check(name: string): void {
    const [image, current] = [this.#world.disk(name), this.#lines.get(name)?.[0]];
    checkOlderReleaseRefuses(name, image);
    const manifest = image.file(MANIFEST_PATH)?.content();
    if (current === undefined && manifest !== undefined && isManifestMarked(manifest))
      throw new Error(`${name} has no key, and an older release would refuse its log`);
    for (const path of image.paths().filter((each) => isSegmentPath(withoutSuffix(each)))) {
      if (current === undefined ? path !== withoutSuffix(path) : !path.includes(`.${current.id}-`))
        throw new Error(`${name} has key ${current?.id ?? 'none'}, and the file ${path}`);
      if (current !== undefined && showsPlainText(image.file(path) as SimFile))
        throw new Error(`${path} of ${name} is not encrypted throughout`);
    }
  }

  #change(name: string): void {
    const key = this.#random.pick([...SIM_ENCRYPTION_KEYS.all, undefined]);
    this.#lines.set(name, [key, ...(this.#lines.get(name) ?? [])]);
  }

  #keysOf(name: string): EncryptionKeys {
    const lines = this.#lines.get(name) ?? [];
    return { ...SIM_ENCRYPTION_KEYS, current: lines[0], all: lines.filter((key) => key !== undefined) };
  }
}

/**
 * Converts the log of a node that is down, in a process that dies after so many `steps` on the disk. Returns whether it
 * died before the end.
 */
export function convertUntilCrash(
  image: SimDiskImage,
  keys: EncryptionKeys,
  random: SimRandom,
  steps: number,
): boolean {
  const { disk, telemetry } = new SimWorld(random.uint32()).createPorts('converter', false, image);
  const [death, { replace, remove, syncDirectory }] = [new Error('the process has died'), disk];
  let left = steps;
  const step = (): void => {
    if (left-- === 0) throw death;
  };
  const mortal: Partial<Disk> = {
    replace: (path, bytes) => {
      step();
      // The file is renamed before its directory is synced.
      if (left === 0) image.set(path, new SimFile(bytes.slice()));
      step();
      replace.call(disk, path, bytes);
    },
    remove: (path) => {
      step();
      remove.call(disk, path);
    },
    syncDirectory: (directory) => {
      step();
      syncDirectory.call(disk, directory);
    },
  };
  try {
    convertLog(Object.assign(disk, mortal), keys, random, telemetry);
    return false;
  } catch (error) {
    if (error !== death) throw error;
    return true;
  }
}

/** An older release overlooks encrypted files, and would start without their data. */
export function checkOlderReleaseRefuses(name: string, image: SimDiskImage): void {
  const encrypted = image.paths().find((path) => path !== withoutSuffix(path));
  const manifest = image.file(MANIFEST_PATH)?.content();
  if (encrypted !== undefined && (manifest === undefined || !isManifestMarked(manifest)))
    throw new Error(`an older release would start on the disk of ${name}, which has ${encrypted}`);
}

/** Headers have runs of zeros. In an encrypted file only whole blocks that were never written are zeros. */
function showsPlainText(file: SimFile): boolean {
  const words = new Uint32Array(file.content().buffer, 0, 4 * Math.floor(file.size / 16));
  for (let at = 0; at < words.length; at += 4) {
    const zeros = +(words[at] === 0) + +(words[at + 1] === 0) + +(words[at + 2] === 0) + +(words[at + 3] === 0);
    if (zeros === 2 || zeros === 3) return true;
  }
  return false;
}
