import { byteText, parseExpiresAtMs } from '@memdb/protocol';
import { isOutdated } from '../../collections/spaces/space-jobs.js';
import { PARTITIONED_DATABASES } from '../../model/database-prefix.js';
import type { DatabaseRange } from '../../model/database-range.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { JsonObject } from '../../terminal/json-value.js';
import { bytesField, showValue } from '../../terminal/value-text.js';
import type { CollectionPart } from '../collection-part.js';
import {
  beginsKey,
  bytesOfField,
  type EntryOrRejection,
  entryFromFields,
  follows,
  hasExpired,
  isCounter,
  type KeyEntry,
  type SpacePart,
} from '../entry.js';
import { placeOf } from '../key-address.js';
import { KeyMap } from '../key-map.js';
import { SpaceBuilder } from '../space-part.js';
import { entryToJson } from './entry-json.js';
import { extraFromFields, extraToJson, withKeyPrefix } from './extra-lines.js';

/** The lines of a space: how an export writes them, what each one means, and how an import joins them. */

export const SPACE_FIELD_NAMES: readonly string[] = ['space', 'spacebase64', 'spaceexpiresat'];

/** A line for each key and extra of a space. The first line of the space has its expiry, and for an empty space nothing else. */
export function spaceToJson(part: SpacePart, range: DatabaseRange, keyPrefix: string): JsonObject[] {
  const { key, entries, extras, number, expiresAtMs } = part;
  const space = { ...(!range.isAll && { store: 'main' }), ...bytesField('space', key) };
  const expiry = number === 1 && expiresAtMs !== undefined && { spaceExpiresAt: new Date(expiresAtMs).toISOString() };
  const lines = [...entries.map((entry) => entryToJson(entry)), ...extras.map((one) => extraToJson(one, keyPrefix))];
  return (lines.length === 0 ? [{}] : lines).map((line, at) => ({ ...space, ...(at === 0 && expiry), ...line }));
}

/** Makes a space with the one key or extra of a line, or with only its expiry. Returns an error message if the fields are invalid. */
export function spaceFromFields(fields: ReadonlyMap<string, string>, nowMs: number): SpacePart | string {
  if (fields.has('space') === fields.has('spacebase64')) return 'it needs either space or spaceBase64';
  const key = bytesOfField(fields, 'space');
  if (key === undefined) return 'spaceBase64 is not base64';
  if (key.length === 0) return 'its space is empty';
  const store = fields.get('store')?.trim().toLowerCase() || undefined;
  if (
    (store ?? 'main') !== 'main' ||
    (fields.get('database')?.trim() || '0') !== '0' ||
    placeOf({ key }).database !== 0
  )
    return 'a space belongs to the main store, which has no databases';
  const time = fields.get('spaceexpiresat')?.trim() || undefined;
  const expiresAtMs = time === undefined ? undefined : parseExpiresAtMs(time);
  if (typeof expiresAtMs === 'string') return `spaceExpiresAt "${time}" ${expiresAtMs}`;
  if (isCounter(fields)) return 'a space has no counters';
  const own = [...fields].filter(([name]) => !SPACE_FIELD_NAMES.includes(name) && name !== 'store');
  const mark = store === 'main' && { isOfMainStore: true as const };
  const space = {
    kind: 'space',
    key,
    expiresAtMs,
    ...mark,
    entries: [],
    extras: [],
    number: 1,
    hasMore: false,
  } as const;
  // A row of a table has a value even if its cell is empty.
  if (expiresAtMs !== undefined && own.every(([name, text]) => name.startsWith('value') && text === '')) return space;
  const extra = extraFromFields(new Map(own));
  if (extra !== undefined) return typeof extra === 'string' ? extra : { ...space, extras: [extra] };
  // The keys of a space may have the names of those of an atomic database.
  const inner = entryFromFields(new Map([...own, ['database', `${PARTITIONED_DATABASES}`]]), nowMs);
  if (typeof inner === 'string') return inner;
  if (inner.kind !== 'key' && inner.kind !== 'collection') return 'a space has only keys';
  return { ...space, entries: [{ ...inner, database: undefined }] };
}

/** The consecutive lines of one space. */
class OpenSpace {
  readonly #place: string;
  readonly #builder: SpaceBuilder;
  /** Why the space is left out. */
  problem: string | undefined;
  /** The part of a collection that says that more follow. */
  #unfinished: CollectionPart | undefined;
  #isExpired = false;
  #keys = 0;
  #expiredKeys = 0;

  constructor({ key, isOfMainStore }: SpacePart, place: string) {
    this.#place = place;
    this.#builder = new SpaceBuilder({ key, expiresAtMs: undefined, ...(isOfMainStore && { isOfMainStore }) });
  }

  /** Takes a line, and returns the part that it has filled. */
  add(
    { expiresAtMs, entries, extras }: SpacePart,
    place: string,
    nowMs: number,
    keyPrefix: string,
  ): EntryOrRejection[] {
    const { head } = this.#builder;
    if (head.expiresAtMs === undefined) this.#builder.head = { ...head, expiresAtMs };
    else if ((expiresAtMs ?? head.expiresAtMs) !== head.expiresAtMs)
      this.problem ??= `${place} has another spaceExpiresAt than an earlier line`;
    const [extra] = extras;
    if (extra !== undefined && this.problem === undefined && !(extra.kind === 'receipt' && isOutdated(extra, nowMs)))
      return this.#lineOf(this.#builder.add(withKeyPrefix(extra, keyPrefix)));
    return entries.flatMap((entry) => this.#addKey(entry, place, nowMs));
  }

  #addKey(entry: KeyEntry, place: string, nowMs: number): EntryOrRejection[] {
    const [before, isFirst] = [this.#unfinished, beginsKey(entry)];
    if (before === undefined ? !isFirst : entry.kind === 'key' || !follows(entry, before))
      this.problem ??= `a part of a collection is missing before ${place}`;
    const { isRelative: _, ...rest } = entry;
    // The first part has the expiry of the whole collection.
    const timed =
      before === undefined
        ? entry
        : { ...rest, expiresAtMs: before.expiresAtMs, ...(before.isRelative && { isRelative: before.isRelative }) };
    this.#unfinished = timed.kind === 'collection' && timed.hasMore ? timed : undefined;
    if (isFirst) {
      this.#isExpired = hasExpired(entry, nowMs);
      this.#keys++;
      this.#expiredKeys += Number(this.#isExpired);
    }
    return this.problem !== undefined || this.#isExpired ? [] : this.#lineOf(this.#builder.add(timed));
  }

  close(): EntryOrRejection[] {
    if (this.#unfinished !== undefined) this.problem ??= 'the last part of a collection is missing';
    if (this.problem === undefined) return this.#lineOf({ ...this.#builder.finish(), expiredKeys: this.#expiredKeys });
    const { head } = this.#builder;
    const reason = `the space ${showValue(head.key)} is left out: ${this.problem}`;
    return [{ place: this.#place, address: head, reason, keys: this.#keys }];
  }

  #lineOf(entry: SpacePart | undefined): EntryOrRejection[] {
    return entry === undefined ? [] : [{ place: this.#place, entry }];
  }
}

/** Tells the runs of consecutive lines of one space apart. A space may come again in a further export that the file has. */
class Runs {
  /** Stands for the space of the last line; undefined if that has none. */
  id: string | undefined;
  #exports = 0;
  readonly #seen: KeyMap<true> = new KeyMap();

  /** Says whether the line goes on with a run, or ends it. It is `split` if it begins the second run of a space. */
  add({ entry, beginsFurtherExport }: Extract<EntryOrRejection, { entry: unknown }>): 'same' | 'other' | 'split' {
    if (beginsFurtherExport) this.#exports++;
    const id = entry.kind === 'space' ? `${this.#exports} ${byteText(entry.key)}` : undefined;
    if (id === this.id) return 'same';
    this.id = id;
    if (id === undefined) return 'other';
    if (this.#seen.get(id)) return 'split';
    this.#seen.set(id, true);
    return 'other';
  }
}

async function findSplitSpaces(lines: AsyncIterable<EntryOrRejection>): Promise<KeyMap<true>> {
  const [runs, split] = [new Runs(), new KeyMap<true>()];
  for await (const line of lines) if ('entry' in line && runs.add(line) === 'split') split.set(runs.id as string, true);
  return split;
}

const APART = 'its lines must follow each other, so sort them by space';

/**
 * Joins the lines of each space, which have one key or extra each, into parts, and gives queues `keyPrefix`. A space gets no last part if its lines lie apart, or if a line that
 * touches them is rejected, since that may be one of them. To find the former in time, the first space makes it `reread` all lines.
 * Without that it throws CliError when it meets one.
 */
export async function* withSpacesJoined(
  lines: AsyncIterable<EntryOrRejection>,
  nowMs: () => number,
  reread: (() => AsyncIterable<EntryOrRejection>) | undefined,
  keyPrefix: string,
): AsyncGenerator<EntryOrRejection, void, undefined> {
  const runs = new Runs();
  let split: KeyMap<true> | undefined;
  let open: OpenSpace | undefined;
  /** The problem for a space that goes on or begins in the next line. */
  let doubt: string | undefined;
  for await (const line of lines) {
    if (!('entry' in line)) {
      doubt = `${line.place} is rejected, and keys of the space may be missing there`;
      if (open !== undefined) open.problem ??= doubt;
      yield line;
      continue;
    }
    const [{ entry, place }, run] = [line, runs.add(line)];
    if (run === 'split' && entry.kind === 'space' && !split?.get(runs.id as string)) {
      const message = `${place} belongs to the space ${showValue(entry.key)} of earlier lines: ${APART}. The command has stopped here. After an import, each such space may now hold only its first lines, so repeat it with the sorted lines`;
      throw new CliError('space-split', ExitCode.failed, message);
    }
    if (run !== 'same' && open !== undefined) {
      yield* open.close();
      open = undefined;
    }
    if (entry.kind !== 'space') yield line;
    else {
      if (open === undefined) {
        split ??= reread && (await findSplitSpaces(reread()));
        open = new OpenSpace(entry, place);
        open.problem = split?.get(runs.id as string) ? APART : doubt;
      }
      yield* open.add(entry, place, nowMs(), keyPrefix);
    }
    doubt = undefined;
  }
  if (open !== undefined) yield* open.close();
}
