import { viewOf } from '@memdb/protocol';
import { contentHash } from '../../model/content-hash.js';
import type { Disk } from '../../ports/disk.js';
import type { DurablePosition } from './log-writer.js';
import type { Manifest } from './manifest.js';
import { LOG_DIRECTORY } from './segment-header.js';

/**
 * A clean stop notes in this file where the log's records end (docs/design/log-format.md#end-note). The closing batch
 * header says the same, but damage that takes the last records takes that header too.
 */
export const END_NOTE_NAME = 'END';
export const END_NOTE_PATH: string = `${LOG_DIRECTORY}/${END_NOTE_NAME}`;

const MAGIC_LOW = 0x444d454d; // "MEMD"
const MAGIC_HIGH = 0x444e4542; // "BEND"
const CHECKSUM_FIELD_OFFSET = 16;
const NOTE_BYTES = 20;

export function encodeEndNote({ segment, offset }: DurablePosition): Uint8Array {
  const bytes = new Uint8Array(NOTE_BYTES);
  const view = viewOf(bytes);
  view.setUint32(0, MAGIC_LOW, true);
  view.setUint32(4, MAGIC_HIGH, true);
  view.setUint32(8, segment, true);
  view.setUint32(12, offset, true);
  view.setInt32(CHECKSUM_FIELD_OFFSET, contentHash(view, 0, CHECKSUM_FIELD_OFFSET), true);
  return bytes;
}

/** Undefined if the note is damaged. */
export function decodeEndNote(bytes: Uint8Array): DurablePosition | undefined {
  const view = viewOf(bytes);
  if (bytes.length !== NOTE_BYTES) return undefined;
  if (view.getInt32(CHECKSUM_FIELD_OFFSET, true) !== contentHash(view, 0, CHECKSUM_FIELD_OFFSET)) return undefined;
  return { segment: view.getUint32(8, true), offset: view.getUint32(12, true) };
}

/**
 * The position that the chain must reach; undefined if there is no note, or the manifest lists what the note covers.
 * Appends leave a note true, so no release has to remove it.
 */
export function readEndNote(disk: Disk, { nextSegmentId }: Manifest): DurablePosition | 'damaged' | undefined {
  if (!disk.exists(END_NOTE_PATH)) return undefined;
  const end = decodeEndNote(disk.read(END_NOTE_PATH));
  if (end === undefined) return 'damaged';
  return end.segment < nextSegmentId ? undefined : end;
}

/** Why a file that ends before the noted position is damaged. */
export function endNoteReason({ offset }: DurablePosition): string {
  return `at the last clean stop its records reached byte ${offset}`;
}
