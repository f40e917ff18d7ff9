import type { ObjectStore } from '../../../src/ports/object-store.js';
import type { ScratchFile } from '../../../src/ports/scratch-file.js';

/** Runs before and after each request takes effect. It may wait, or throw to fail the request. */
export type RequestGate = (request: keyof ObjectStore, name: string, isDone: boolean) => unknown;

/** A bucket in memory. */
export class MemoryBucket {
  readonly objects: Map<string, Uint8Array> = new Map();
  /** Called before an object is written, or with undefined before it is removed. */
  onChange: (name: string, bytes: Uint8Array | undefined) => void = () => {};

  names(folder: string): string[] {
    return [...this.objects.keys()].filter((name) => name.startsWith(`${folder}/`)).sort();
  }

  /** The bucket as one process reaches it. */
  store(gate: RequestGate = () => {}): ObjectStore {
    const { objects } = this;
    const gated = async <Result>(request: keyof ObjectStore, name: string, work: () => Result): Promise<Result> => {
      await gate(request, name, false);
      const result = work();
      await gate(request, name, true);
      return result;
    };
    const put = (name: string, bytes: Uint8Array): boolean => {
      this.onChange(name, bytes);
      objects.set(name, Uint8Array.from(bytes));
      return true;
    };
    const listing = (folder: string) =>
      this.names(folder).map((name) => ({ name, bytes: objects.get(name)?.length ?? 0 }));
    return {
      list: (folder) => gated('list', folder, () => listing(folder)),
      read: (name) => gated('read', name, () => objects.get(name)),
      write: (name, bytes) => gated('write', name, () => void put(name, bytes)),
      create: (name, bytes) => gated('create', name, () => !objects.has(name) && put(name, bytes)),
      remove: (name) =>
        gated('remove', name, () => {
          this.onChange(name, undefined);
          objects.delete(name);
        }),
    };
  }
}

export function memoryScratchFile(): ScratchFile {
  let content = Buffer.alloc(0);
  let end = 0;
  return {
    append: (bytes) => {
      if (end + bytes.length > content.length) content = Buffer.concat([content], 2 * (end + bytes.length));
      content.set(bytes, end);
      end += bytes.length;
    },
    read: (position, length) => Buffer.from(content.subarray(position, Math.min(end, position + length))),
    close: () => {},
  };
}
