import {
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  readSync,
  rmSync,
  statfsSync,
  statSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { ExecutionContext } from 'ava';
import { removeLeftMounts } from './leftovers.js';
import { run } from './machine.js';

const MIB = 1024 * 1024;
/** An `Ext4Image` starts with its metadata tables, which this low file limit keeps short. */
const FILES_MAX = 1024;
const TABLES_BYTES: number = 2 * MIB;
/** EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH: nothing that was not synced reaches the device any more. */
const SHUTDOWN =
  'open(my $f, "<", $ARGV[0]) or die $!; my $flags = pack("L", 2); ioctl($f, 0x8004587d, $flags) or die $!';

/**
 * A small tmpfs that tests fill up, or put an `Ext4Image` in. Everything is unmounted when the test ends. The name
 * of the directory contains the process id.
 */
export class MemoryDisk {
  readonly directory: string;
  readonly #filler: string;

  constructor(t: ExecutionContext, mebibytes: number) {
    removeLeftMounts();
    this.directory = mkdtempSync(join(tmpdir(), `memdb-disk-${process.pid}-`));
    this.#filler = join(this.directory, 'filler');
    run('mount', '-t', 'tmpfs', '-o', `size=${mebibytes}m`, 'memdb-fault', this.directory);
    // Concurrent tests copy all mounts (`ip netns exec`). A shared mount propagates unmounts to those copies; otherwise
    // an image could be mounted twice, and written through both mounts.
    run('mount', '--make-shared', this.directory);
    t.teardown(() => {
      run('umount', '--lazy', this.directory);
      rmSync(this.directory, { recursive: true });
    });
  }

  /** Takes all space that is left. Returns how many bytes that were. */
  fill(): number {
    const file = openSync(this.#filler, 'a');
    let filled = 0;
    try {
      for (let chunk = new Uint8Array(MIB); chunk.length > 0;) {
        try {
          const count = writeSync(file, chunk);
          filled += count;
        } catch (error) {
          if (!isNoSpace(error)) throw error;
          chunk = chunk.subarray(0, chunk.length / 2);
        }
      }
    } finally {
      closeSync(file);
    }
    return filled;
  }

  /** Gives back what `fill` took. */
  free(): void {
    rmSync(this.#filler);
  }

  get freeBytes(): number {
    const { bavail, bsize } = statfsSync(this.directory);
    return bavail * bsize;
  }
}

/** An ext4 file system in a sparse file on a `MemoryDisk`. */
export class Ext4Image {
  /** Where it is mounted. */
  readonly directory: string;
  readonly #image: string;
  #mounted = false;

  /** Without a journal only data writes can fail, since the metadata tables are preallocated. */
  constructor(
    t: ExecutionContext,
    memory: MemoryDisk,
    options: { readonly mebibytes: number; readonly journal: boolean },
  ) {
    this.#image = join(memory.directory, 'image');
    this.directory = join(memory.directory, 'mounted');
    mkdirSync(this.directory);
    closeSync(openSync(this.#image, 'w'));
    truncateSync(this.#image, options.mebibytes * MIB);
    run(
      'mkfs.ext4',
      '-q',
      '-F',
      '-b',
      '4096',
      '-O',
      options.journal ? 'has_journal' : '^has_journal',
      '-E',
      'lazy_itable_init=0',
      '-N',
      `${FILES_MAX}`,
      this.#image,
    );
    this.#fillTables();
    this.mount();
    t.teardown(() => {
      if (!this.#mounted) return;
      run('umount', '--lazy', this.directory);
    });
  }

  /** Allocates the metadata tables by rewriting them, including the zeros that `mkfs` skips. */
  #fillTables(): void {
    const file = openSync(this.#image, 'r+');
    const tables = new Uint8Array(TABLES_BYTES);
    readSync(file, tables, 0, TABLES_BYTES, 0);
    writeSync(file, tables, 0, TABLES_BYTES, 0);
    closeSync(file);
  }

  mount(): void {
    const device = run('losetup', '--find', '--show', this.#image).trim();
    // The loop driver reports a write that was cut short as complete: a device that lies, which nobody can survive.
    // Page by page, a write succeeds or fails as a whole.
    writeFileSync(`/sys/block/${basename(device)}/queue/max_sectors_kb`, '4');
    run('mount', device, this.directory);
    // The device is in use, so it is detached only at unmount, by any process.
    run('losetup', '--detach', device);
    this.#mounted = true;
  }

  /** Also drops its page cache. All processes that used it must have exited. */
  unmount(): void {
    run('umount', this.directory);
    this.#mounted = false;
  }

  /** The power is cut: every call on it fails from now on, and what was not synced is gone after the next mount. */
  cutPower(): void {
    run('perl', '-e', SHUTDOWN, this.directory);
  }

  /** Flips a bit of `text` in the image, below the file system, to simulate bit rot. */
  flipBitOf(text: string): void {
    const file = openSync(this.#image, 'r+');
    try {
      const image = readFileSync(file);
      const at = image.indexOf(text);
      if (at === -1) throw new Error(`${text} is not on the device`);
      writeSync(file, Uint8Array.of((image[at] as number) ^ 1), 0, 1, at);
    } finally {
      closeSync(file);
    }
  }

  /**
   * Punches holes for the all-zero data blocks of the image, so that writing them needs space again. Writers must be
   * paused: a write between the scan and the punch would be lost.
   */
  punchZeros(): void {
    run('sync', '--file-system', this.directory);
    const { size } = statSync(this.#image);
    run('fallocate', '--dig-holes', '--offset', `${TABLES_BYTES}`, '--length', `${size - TABLES_BYTES}`, this.#image);
  }
}

function isNoSpace(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ENOSPC';
}
