/** Each generation of a table has room for this many names, in 2 MiB. */
export const GENERATION_NAMES = 100_000;
const [SLOTS_MIN, SLOTS_MAX] = [16, 2 ** 17];

interface Generation {
  /** An open-addressed hash table. Each slot has a digest, which is 0 if the slot is free, and a version. */
  slots: Float64Array;
  count: number;
  highestVersion: number;
}

/** A version for each of the latest names that were put in, by their digests. It is plain data, so a thread can get a copy. Hot path. */
export interface VersionTable {
  newer: Generation;
  older: Generation;
  /** No version that the table has forgotten is higher. */
  forgottenVersion: number;
}

export function newVersionTable(forgottenVersion: number): VersionTable {
  return { newer: newGeneration(), older: newGeneration(), forgottenVersion };
}

function newGeneration(): Generation {
  return { slots: new Float64Array(2 * SLOTS_MIN), count: 0, highestVersion: 0 };
}

export function bytesOfTable({ newer, older }: VersionTable): number {
  return newer.slots.byteLength + older.slots.byteLength;
}

export function versionIn({ newer, older }: VersionTable, digest: number): number | undefined {
  return versionInSlots(newer.slots, digest) ?? versionInSlots(older.slots, digest);
}

function versionInSlots(slots: Float64Array, digest: number): number | undefined {
  const at = placeOf(slots, digest);
  return slots[at] === 0 ? undefined : slots[at + 1];
}

/** `digest` is an integer above 0. */
export function putVersion(table: VersionTable, digest: number, version: number): void {
  if (table.newer.count === GENERATION_NAMES) forgetOlder(table);
  const { newer } = table;
  if (4 * newer.count >= newer.slots.length && newer.slots.length < 2 * SLOTS_MAX) newer.slots = doubled(newer.slots);
  const at = placeOf(newer.slots, digest);
  if (newer.slots[at] === 0) newer.count++;
  newer.slots[at] = digest;
  newer.slots[at + 1] = version;
  newer.highestVersion = Math.max(newer.highestVersion, version);
}

export function forgetOlder(table: VersionTable): void {
  table.forgottenVersion = Math.max(table.forgottenVersion, table.older.highestVersion);
  table.older = table.newer;
  table.newer = newGeneration();
}

/** The index of the digest, or of the free slot where it belongs. */
function placeOf(slots: Float64Array, digest: number): number {
  const mask = slots.length - 1;
  let at = (digest << 1) & mask;
  while (slots[at] !== 0 && slots[at] !== digest) at = (at + 2) & mask;
  return at;
}

function doubled(slots: Float64Array): Float64Array {
  const larger = new Float64Array(2 * slots.length);
  for (let from = 0; from < slots.length; from += 2) {
    if (slots[from] === 0) continue;
    const to = placeOf(larger, slots[from]);
    larger[to] = slots[from];
    larger[to + 1] = slots[from + 1];
  }
  return larger;
}
