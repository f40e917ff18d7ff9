import { newNodeUuid, type ServerPart } from '@memdb/protocol';
import type { Disk } from '../ports/disk.js';
import type { Random } from '../ports/random.js';
import { IDENTITY_FILE, readIdentity } from '../storage/recovery/identity-file.js';

/** A node's identity is created with its data directory, so a node that lost its directory is a new node. */
export interface Identity {
  readonly uuid: string;
  /** How many times a node has been started on this data directory, including the current start. */
  readonly generation: number;
  /** Random bytes chosen at each start. They distinguish two processes that run on copies of one data directory. */
  readonly bootNonce: Uint8Array;
}

/**
 * Reads or creates the identity of a data directory, and durably increments its restart count. Without a disk every run
 * is a new node. Throws when the file is damaged: a guess could impersonate another run of this node.
 */
export function loadIdentityForRun(disk: Disk | undefined, random: Random, part?: ServerPart): Identity {
  const bootNonce = new Uint8Array(8);
  random.fill(bootNonce);
  const fresh = new Uint8Array(16);
  random.fill(fresh);
  const uuid = newNodeUuid(fresh, part);
  if (disk === undefined) return { uuid, generation: 1, bootNonce };
  const known = readIdentity(disk) ?? { uuid, generation: 0 };
  const identity = { uuid: known.uuid, generation: known.generation + 1, bootNonce };
  const text = `${JSON.stringify({ uuid: identity.uuid, generation: identity.generation })}\n`;
  disk.replace(IDENTITY_FILE, new TextEncoder().encode(text));
  return identity;
}
