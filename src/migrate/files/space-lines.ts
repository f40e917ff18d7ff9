import { byteText } from '@memdb/protocol';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { showValue } from '../../terminal/value-text.js';
import type { CollectionPart } from '../collection-part.js';
import type { EntryOrRejection, KeyEntry } from '../entry.js';
import { follows, type SpacePart } from '../entry.js';
import { KeyMap } from '../key-map.js';
import { SpaceBuilder } from '../space-part.js';

/** The consecutive lines of one space. */
class OpenSpace {
  readonly #place: string;
  readonly #builder: SpaceBuilder;
  /** Why the space is left out. */
  problem: string | undefined;
  /** The part of a collection that says that more follow. */
  #unfinished: CollectionPart | undefined;
  #isExpired = false;

  constructor({ key, expiresAtMs, isRelative, isOfMainStore }: SpacePart, place: string) {
    this.#place = place;
    this.#builder = new SpaceBuilder({
      ...{ key, expiresAtMs },
      ...(isRelative && { isRelative }),
      ...(isOfMainStore && { isOfMainStore }),
    });
  }

  add(entry: KeyEntry, place: string, nowMs: number): EntryOrRejection[] {
    const [before, isFirst] = [this.#unfinished, entry.kind === 'key' || entry.number === 1];
    if (before === undefined ? !isFirst : entry.kind === 'key' || !follows(entry, before))
      this.problem ??= `a part of a collection is missing before ${place}`;
    const { isRelative: _, ...rest } = entry;
    // The first part has the expiry of the whole collection.
    const timed =
      before === undefined
        ? entry
        : { ...rest, expiresAtMs: before.expiresAtMs, ...(before.isRelative && { isRelative: before.isRelative }) };
    this.#unfinished = timed.kind === 'collection' && timed.hasMore ? timed : undefined;
    if (isFirst) this.#isExpired = entry.expiresAtMs !== undefined && entry.expiresAtMs <= nowMs;
    return this.problem !== undefined || this.#isExpired ? [] : this.#lineOf(this.#builder.add(timed));
  }

  close(): EntryOrRejection[] {
    if (this.#unfinished !== undefined) this.problem ??= 'the last part of a collection is missing';
    if (this.problem === undefined) return this.#lineOf(this.#builder.finish());
    const { head } = this.#builder;
    return [
      { place: this.#place, address: head, reason: `the space ${showValue(head.key)} is left out: ${this.problem}` },
    ];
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
  add({ entry, beginsExport }: Extract<EntryOrRejection, { entry: unknown }>): 'same' | 'other' | 'split' {
    if (beginsExport) this.#exports++;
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
 * Joins the lines of each space, which have one key each, into parts. A space gets no last part if its lines lie apart, or if a line that
 * touches them is rejected, since that may be one of them. To find the former in time, the first space makes it `reread` all lines.
 * Without that it throws CliError when it meets one.
 */
export async function* withSpacesJoined(
  lines: AsyncIterable<EntryOrRejection>,
  nowMs: () => number,
  reread: (() => AsyncIterable<EntryOrRejection>) | undefined,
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
    const [{ entry, place, beginsExport }, run] = [line, runs.add(line)];
    if (run === 'split' && entry.kind === 'space' && !split?.get(runs.id as string)) {
      const message = `${place} belongs to the space ${showValue(entry.key)} of earlier lines: ${APART}. An import has stopped here, and each such space may now hold only its first lines. Repeat it with the sorted lines`;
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
        open.problem = split?.get(runs.id as string) ? APART : beginsExport ? undefined : doubt;
      }
      yield* open.add(entry.entries[0], place, nowMs());
    }
    doubt = undefined;
  }
  if (open !== undefined) yield* open.close();
}
