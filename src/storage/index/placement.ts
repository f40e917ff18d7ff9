import { viewOf } from '@memdb/protocol';
import type { ManifestIndexSettings } from '../log/manifest.js';
import type { MetaRecords } from './meta-records.js';

/** How keys are divided into partitions. It is chosen once, when the cluster is bootstrapped. */
export interface Placement {
  /** Number of partitions; a power of two. */
  readonly partitions: number;
  readonly hashSeed: number;
}

/** Name of the meta record that stores the placement. */
export const PLACEMENT_META = 'placement';
const PLACEMENT_BYTES = 8;

/** Encodes the partition count and hash seed as two u32, the value of the `placement` meta record. */
export function encodePlacement(placement: Placement): Uint8Array {
  const bytes = new Uint8Array(PLACEMENT_BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, placement.partitions, true);
  view.setUint32(4, placement.hashSeed, true);
  return bytes;
}

export function decodePlacement(bytes: Uint8Array | undefined): Placement | undefined {
  if (bytes === undefined || bytes.length !== PLACEMENT_BYTES) return undefined;
  const view = viewOf(bytes);
  return { partitions: view.getUint32(0, true), hashSeed: view.getUint32(4, true) };
}

export function indexSettingsForManifest(directory: {
  readonly metas: Pick<MetaRecords, 'value'>;
  readonly keys: number;
  readonly tombstones: number;
}): ManifestIndexSettings {
  const placement = decodePlacement(directory.metas.value(PLACEMENT_META));
  return {
    partitions: placement?.partitions ?? 0,
    hashSeed: placement?.hashSeed ?? 0,
    keysHint: directory.keys + directory.tombstones,
  };
}
