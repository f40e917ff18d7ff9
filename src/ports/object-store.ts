import { DiskError } from './disk.js';

/** An object in a listing. */
export interface StoredObject {
  /** With its folder, as in `data/0001`. */
  readonly name: string;
  readonly bytes: number;
}

/**
 * A directory or a bucket that holds backups. An object appears whole or not at all, is durable once its write has
 * returned, and shows in every later read and listing.
 */
export interface ObjectStore {
  /** The objects directly in a folder; none if there is no such folder. */
  list(folder: string): Promise<StoredObject[]>;
  /** Undefined if there is no such object. */
  read(name: string): Promise<Uint8Array | undefined>;
  write(name: string, bytes: Uint8Array): Promise<void>;
  /** Writes an object unless one of that name exists. Returns whether it wrote. */
  create(name: string, bytes: Uint8Array): Promise<boolean>;
  /** Durable on return. A missing object is no error. */
  remove(name: string): Promise<void>;
}

/** A request to an object store has failed for good. The message has no secret. */
export class ObjectStoreError extends Error {
  /** Whether the store has denied the request, which says nothing about the object. */
  isRefusal = false;
  /** Whether a proxy or a limit on requests has stopped it, as it might stop any other request. */
  isOfAccess = false;
}

/** Whether a failed read may be due to the object itself. Disks and stores that notice damage answer with an error. */
export function mayBeDamage(error: unknown): error is Error {
  return error instanceof DiskError || (error instanceof ObjectStoreError && !error.isOfAccess);
}
