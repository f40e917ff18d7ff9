import { atomicDatabaseOfRoot } from '../migrate/key-address.js';
import { type DatabaseOwners, databaseName } from '../model/database-names.js';
import { showValue } from '../terminal/value-text.js';
import type { SalvageLosses } from './backup-manifest.js';

/** Lines that tell the user what a salvaged backup may lack. */
export function describeSalvageLosses({ missing, partitions, behind, lost, damaged }: SalvageLosses): string[] {
  if (behind + lost + damaged === 0)
    return ['Nothing that was acknowledged at quorum is missing: a majority of each key is in it.'];
  const lines: string[] = [];
  if (damaged > 0) {
    const places = damaged === 1 ? '1 place' : `${damaged} places`;
    lines.push(`Logs were damaged in ${places}: the data there is missing, unless another of these nodes had it.`);
  }
  if (behind + lost === 0) return lines;
  const names = missing.map(({ number, address }) => `node ${number} (${address})`).join(', ');
  lines.push(`What only ${names} had is missing:`);
  if (lost > 0) {
    lines.push(
      `  ${lost} of ${partitions} partitions had no replica elsewhere: about ${percent(lost, partitions)} of all keys are lost`,
    );
  }
  if (behind > 0) {
    lines.push(
      `  ${behind} of ${partitions} partitions are there, without a majority of their replicas: the last writes may be missing, and keys that were deleted last may be back`,
    );
  }
  return lines;
}

/** Why a salvaged backup does not have all data. */
export function salvageShortfalls(salvaged: SalvageLosses | undefined): string[] {
  if (salvaged === undefined) return [];
  const { partitions, lost, damaged, harmed = damaged > 0 ? partitions : 0 } = salvaged;
  return [
    ...(lost > 0 ? [`the salvaged nodes had no replica of ${lost} of the ${partitions} partitions`] : []),
    ...(harmed > 0
      ? [
          `the salvaged logs were damaged, so keys may be missing or outdated in ${harmed} of the ${partitions} partitions`,
        ]
      : []),
  ];
}

function percent(part: number, all: number): string {
  return `${Math.max(1, Math.round((part / all) * 100))} %`;
}

/** Says that a restore leaves out the collection, space or atomic database with this stored key, and why. */
export function describeTorn(key: Uint8Array, owners: DatabaseOwners): string {
  const database = atomicDatabaseOfRoot(key);
  return database === undefined
    ? `the collection ${showValue(key)} is left out: the backup lacks a page of it`
    : `atomic database ${databaseName(owners, database)} is left out: the backup lacks a page of it, or was taken while it was being restored`;
}
