import { type Client, MemDbError, type RangeOptions, type RangeRow } from '@memdb/client';
import { errorText } from '../checks/broken-promise.js';
import { ABSENT, contentOf, PRESENT } from '../checks/history.js';
import type { Actor, Begun, WorkloadContext } from '../run/workload.js';
import type { SimRandom } from '../world/sim-random.js';
import { libraryClient } from './connections.js';

const RUNNING_MAX = 3;
/** Amid faults a range is given up after this many errors, or pages. */
const [FAILURES_MAX, PAGES_MAX] = [3, 40];
/** How often a range is preceded by the loss of one node's trees, which may change only its cost. */
const DROP_SHARE = 0.03;
const FINAL_MS_MAX = 120_000;

/** The options of a range, with text for bounds. */
type Terms = RangeOptions & Partial<Record<'prefix' | 'start' | 'end' | 'delimiter', string | undefined>>;

/** When a stretch of a range was first asked for, in the histories of plain and of serial keys. */
interface Asked {
  readonly plain: Begun;
  readonly serial: number;
}

const compareBytes = (one: string, other: string): number => Buffer.compare(Buffer.from(one), Buffer.from(other));

/**
 * A program that reads ranges of the load's keys. Each row, and each name that a range has passed without showing it, enters the
 * history of its key as a quorum `get`.
 */
export class RangeReader implements Actor {
  readonly activity = {
    range_rows: 0,
    range_serial_rows: 0,
    range_names_left_out: 0,
    range_folders: 0,
    ranges_without_room: 0,
  };
  readonly #context: WorkloadContext;
  readonly #random: SimRandom;
  readonly #db: Client;
  readonly #plainKeys: ReadonlySet<string>;
  #running = 0;

  constructor(context: WorkloadContext) {
    const { world, cluster, options } = context;
    this.#context = context;
    this.#random = world.random.fork('range-reader');
    this.#plainKeys = new Set(options.keys);
    const ports = world.createPorts('range-reader', true);
    this.#db = libraryClient(cluster, ports, { key: options.tenancy.key, timeoutMs: 1000, connectTimeoutMs: 600_000 });
  }

  act(): void {
    const { world, cluster, options, broken } = this.#context;
    const random = this.#random;
    if (this.#running === RUNNING_MAX || !random.chance(options.rangeShare ?? 0)) return;
    const victim = random.pick(cluster.members);
    if (random.chance(DROP_SHARE) && world.isRunning(victim)) cluster.node(victim).store?.orderedNames.clear();
    this.#running++;
    world.chains++;
    void this.#read(this.#drawTerms(), PAGES_MAX)
      .catch((error) => broken.add(`a range threw: ${errorText(error)}`))
      .then(() => {
        this.#running--;
        world.chains--;
      });
  }

  unanswered(): string[] {
    return [];
  }

  /** In a healthy cluster a range of everything ends, or says that it has no room or lacks its format. */
  async readAll(): Promise<void> {
    const { world, broken } = this.#context;
    const error = await world.settle(this.#read({}, Number.POSITIVE_INFINITY), world.nowMs + FINAL_MS_MAX);
    if (error !== undefined && error.code !== 'memory-full' && error.code !== 'not-supported')
      broken.add(`a range fails at the end: ${error.message}`);
  }

  get #names(): string[] {
    const { options, workload } = this.#context;
    return [...options.keys, ...workload.serial.keys];
  }

  #drawTerms(): Terms {
    const random = this.#random;
    const { prefix } = this.#context.options.tenancy;
    const maybe = <Value>(share: number, value: Value): Value | undefined => (random.chance(share) ? value : undefined);
    const names = this.#names;
    const [start, end] = [random.pick(names), random.pick(names)].sort(compareBytes).map((name) => maybe(0.25, name));
    return {
      prefix: maybe(0.7, prefix + random.pick(['', 'key-', 'key-1', 'serial-'])),
      start,
      end,
      delimiter: maybe(0.3, random.pick(['-', '1', '2'])),
      reverse: random.chance(0.5),
      limit: maybe(0.7, random.pick([1, 2, 5, 20])),
      values: random.chance(0.85),
    };
  }

  /** Returns the error at which it has given up. */
  async #read(terms: Terms, pagesMax: number): Promise<MemDbError | undefined> {
    const { history, world, workload, journal } = this.#context;
    const ask = (): Asked => ({
      plain: { moment: history.moment(), ms: world.nowMs },
      serial: workload.serial.moment(),
    });
    const range = this.#db.range(terms);
    let [asked, failures, last]: [Asked, number, string | undefined] = [ask(), 0, undefined];
    journal.note(undefined, () => `a range begins (${asked.plain.moment}): ${JSON.stringify(terms).slice(0, 200)}`);
    for (let pages = 0; pages < pagesMax; pages++) {
      const askedNow = ask();
      try {
        const page = await range.nextPage();
        if (page === undefined) break;
        const isEnd = range.cursor === undefined;
        this.#record(terms, last, page.rows, isEnd, asked);
        if (page.rows.length === 0) continue;
        // The page may have gone beyond its last row.
        [asked, last] = [askedNow, page.rows.at(-1)?.key];
      } catch (error) {
        if (!(error instanceof MemDbError)) throw error;
        journal.note(undefined, () => `a range stood still: ${error.message}`);
        if (error.code === 'memory-full') this.activity.ranges_without_room++;
        if (++failures === FAILURES_MAX || error.code === 'not-supported') return error;
      }
    }
    return undefined;
  }

  /** Judges the stretch from the row `last` up to the last of `rows`, or to the end of the range. */
  #record(terms: Terms, last: string | undefined, rows: readonly RangeRow[], isEnd: boolean, asked: Asked): void {
    const { broken, history, options } = this.#context;
    const follows = (name: string, other: string | undefined): boolean =>
      other === undefined || compareBytes(name, other) * (terms.reverse ? -1 : 1) > 0;
    const shown = new Map(rows.map((row) => [row.key, row]));
    const folders = new Map<string, string[]>();
    const reach = rows.at(-1)?.key ?? last;
    for (const key of this.#names) {
      const name = rowNameOf(key, terms);
      if (name === undefined || !follows(name, last) || (!isEnd && follows(name, reach))) continue;
      const row = shown.get(name);
      if (row?.isFolder === true) folders.set(name, [...(folders.get(name) ?? []), key]);
      else this.#enter(key, row, asked);
    }
    for (const [at, { key, isFolder }] of rows.entries()) {
      const isInRange =
        isFolder === true ? isFolderOf(key, terms) : rowNameOf(key, terms) === key && !isFolderOf(key, terms);
      const mayBeRead = key.startsWith(options.tenancy.prefix);
      if (!isInRange || !mayBeRead) broken.add(`the range ${JSON.stringify(terms)} shows it`, key);
      if (!follows(key, rows[at - 1]?.key ?? last)) broken.add('a range shows it out of order, or twice', key);
      if (isFolder !== true || !key.startsWith(`${options.tenancy.prefix}key-`)) continue;
      this.activity.range_folders++;
      history.folders.push({
        prefix: key,
        begun: asked.plain.moment,
        ended: history.moment(),
        keys: new Set(folders.get(key)),
      });
    }
  }

  #enter(key: string, row: RangeRow | undefined, { plain, serial }: Asked): void {
    const { workload, journal } = this.#context;
    const lacksValue = row !== undefined && row.value === undefined;
    if (row === undefined) this.activity.range_names_left_out++;
    else this.activity[this.#plainKeys.has(key) ? 'range_rows' : 'range_serial_rows']++;
    if (this.#plainKeys.has(key))
      workload.answerRead(
        key,
        plain,
        true,
        undefined,
        lacksValue ? PRESENT : row ? contentOf(row.value) : ABSENT,
        false,
      );
    else if (!lacksValue) {
      workload.serial.addRead(key, serial, row?.value);
      journal.note(key, () => `a range (begun at ${serial}) has ${row?.value}`);
    }
  }
}

/** The name of the row that stands for a key; undefined if the key is outside the range. */
function rowNameOf(key: string, { prefix = '', start, end, delimiter }: Terms): string | undefined {
  const isOutside =
    (start !== undefined && compareBytes(key, start) < 0) || (end !== undefined && compareBytes(key, end) >= 0);
  if (isOutside || !key.startsWith(prefix)) return undefined;
  const at = delimiter === undefined ? -1 : key.indexOf(delimiter, prefix.length);
  return at === -1 ? key : key.slice(0, at + 1);
}

/** The delimiters of this program have one character. */
function isFolderOf(name: string, { prefix = '', delimiter }: Terms): boolean {
  return (
    delimiter !== undefined && name.startsWith(prefix) && name.indexOf(delimiter, prefix.length) === name.length - 1
  );
}
