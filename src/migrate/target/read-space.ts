import { SerialContent } from '@memdb/protocol';
import type { PageSource } from '../../collections/page-reader.js';
import type { SpacePart } from '../entry.js';
import type { OpenedCollection } from '../read-collection.js';
import { hasAllPages, hasDueKeys, partsOfSpaceRoot, type RootRecord, spaceBytesOf } from '../root-elements.js';
import { clusterNowMs } from './cluster-clock.js';
import { CollectionError, KeyChangedError, KeyCommands } from './key-commands.js';
import type { ReadOptions } from './read-options.js';
import { NO_PAGES, RootCopies } from './root-copies.js';
import { hasEmptySpaces } from './space-formats.js';

/** Reads a space of the cluster as it is at one moment. */

/** What a reader with `skipsSpaces` gets for one. */
export class SpaceSkipped extends CollectionError {}

/** A larger space is copied only when its turn has come, so that few are in memory at once. */
const EARLY_BYTES_MAX: number = 256 * 1024;

/** Undefined if the space has gone. */
export async function readSpace(options: ReadOptions, key: Uint8Array): Promise<OpenedCollection | undefined> {
  if (options.skipsSpaces) throw new SpaceSkipped('it is a space');
  const commands = new KeyCommands(options.client, options.timeoutMs, 'space');
  const [reply] = await commands.read(key, [['memdb.root']]);
  const [root, , , , expiresAtMs] = reply as [Uint8Array | undefined, number, number, number, number];
  return root && openSpace(options, { key, value: root, expiresAtMs });
}

/** Takes the root of a space that has just been read. */
export async function openSpace(options: ReadOptions, record: RootRecord): Promise<OpenedCollection> {
  const bytes = spaceBytesOf(record.value) ?? 0;
  const read = (): Promise<Iterable<SpacePart>> =>
    hasAllPages(record.value, NO_PAGES) ? partsOf(options, record, NO_PAGES) : copyParts(options, record.key);
  const early = bytes <= EARLY_BYTES_MAX ? await read() : undefined;
  async function* parts(): AsyncGenerator<SpacePart, void, undefined> {
    yield* early ?? (await read());
  }
  return { kind: 'opened', key: record.key, bytes: early ? bytes : 0, isWhole: early !== undefined, parts: parts() };
}

async function copyParts(options: ReadOptions, key: Uint8Array): Promise<Iterable<SpacePart>> {
  const { state, pages } = await new RootCopies(options).copy({ database: 0, space: key });
  const { content, hasRoot, value, expiresAtMs } = state;
  if (content !== SerialContent.value) return [];
  if (!hasRoot || spaceBytesOf(value) === undefined) throw new KeyChangedError('it was replaced while it was read');
  return partsOf(options, { key, value, expiresAtMs }, pages);
}

async function partsOf(options: ReadOptions, record: RootRecord, pages: PageSource): Promise<Iterable<SpacePart>> {
  const needsClock = record.expiresAtMs || hasDueKeys(record.value, Number.POSITIVE_INFINITY);
  const nowMs = needsClock ? await clusterNowMs(options) : 0;
  return record.expiresAtMs && record.expiresAtMs <= nowMs
    ? []
    : partsOfSpaceRoot(record, pages, { nowMs, keepsEmpty: hasEmptySpaces(options) });
}
