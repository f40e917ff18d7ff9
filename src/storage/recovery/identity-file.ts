import type { Disk } from '../../ports/disk.js';

/** The file that says which node a data directory belongs to, and how often that node was started. */
export const IDENTITY_FILE = 'identity.json';

export interface NodeIdentity {
  readonly uuid: string;
  readonly generation: number;
}

/** Reads the identity without incrementing the restart count; undefined when the directory has none. */
export function readIdentity(disk: Disk): NodeIdentity | undefined {
  return disk.exists(IDENTITY_FILE) ? parseIdentity(disk.read(IDENTITY_FILE)) : undefined;
}

function parseIdentity(bytes: Uint8Array): NodeIdentity {
  const problem = `${IDENTITY_FILE} in the data directory is damaged; restore it, or empty the directory to start as a new node`;
  let value: unknown;
  try {
    value = JSON.parse(new TextDecoder().decode(bytes));
  } catch (cause) {
    throw new Error(problem, { cause });
  }
  if (typeof value !== 'object' || value === null || !('uuid' in value) || !('generation' in value)) {
    throw new Error(problem);
  }
  const { uuid, generation } = value;
  if (typeof uuid !== 'string' || typeof generation !== 'number' || !Number.isInteger(generation) || generation < 1) {
    throw new Error(problem);
  }
  return { uuid, generation };
}
