import { type Disk, DiskError } from '../../ports/disk.js';
import type { ObjectStore, StoredObject } from '../../ports/object-store.js';

/** A directory as an object store. `create` relies on the directory's lock, which its caller holds. */
export class DirectoryStore implements ObjectStore {
  readonly #disk: Disk;
  readonly #folders: Set<string> = new Set(['.']);

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  async list(folder: string): Promise<StoredObject[]> {
    return this.#disk.list(folder).map((file) => {
      const name = `${folder}/${file}`;
      const disk = this.#disk;
      return {
        name,
        // A listing of names alone needs no right to read the files.
        get bytes(): number {
          const opened = disk.open(name, true);
          try {
            return opened.size();
          } finally {
            opened.close();
          }
        },
      };
    });
  }

  async read(name: string): Promise<Uint8Array | undefined> {
    try {
      return this.#disk.read(name);
    } catch (error) {
      if (error instanceof DiskError && error.kind === 'missing') return undefined;
      throw error;
    }
  }

  async write(name: string, bytes: Uint8Array): Promise<void> {
    const folder = folderOf(name);
    if (!this.#folders.has(folder)) {
      this.#disk.makeDirectory(folder);
      this.#disk.syncDirectory('.');
      this.#folders.add(folder);
    }
    await promised((done) => this.#disk.replaceLater(name, bytes, done));
  }

  async create(name: string, bytes: Uint8Array): Promise<boolean> {
    if (this.#disk.exists(name)) return false;
    await this.write(name, bytes);
    return true;
  }

  async remove(name: string): Promise<void> {
    await promised((done) => this.#disk.removeLater(name, done));
    // After a power cut, a manifest must not return without its objects.
    this.#disk.syncDirectory(folderOf(name));
  }
}

function folderOf(name: string): string {
  return name.includes('/') ? name.slice(0, name.lastIndexOf('/')) : '.';
}

function promised(work: (done: (error?: DiskError) => void) => void): Promise<void> {
  return new Promise((resolve, reject) => work((error) => (error === undefined ? resolve() : reject(error))));
}
