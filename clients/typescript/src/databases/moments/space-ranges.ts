import {
  encodeRangeRequest,
  MemDbError,
  RANGE_ROWS_MAX,
  type RangeFilter,
  SpaceCommand,
  type WireRangePage,
} from '@memdb/protocol';
import type { CallContext } from '../../request/call-context.js';
import type { RangeTerms } from '../ranges/range-options.js';
import type { PageRequest, RangePages, RangeSource } from '../ranges/range-scan.js';
import { rangeCommand, readRangePage } from '../ranges/range-sources.js';
import type { RootKey, Words } from '../root-key.js';
import { afterBuild } from '../tables/index-builds.js';
import { keepRest, Moment } from './moment.js';

/** What a range pages through if not the keys: the entries of an index that a query selects. */
export interface Lookup {
  readonly definition: string;
  /** The start, the end, and the values of the first fields. */
  readonly words: Words;
}

/** A range fetches so many bytes before its loop asks for them. So a smaller one needs its pin only for a moment, however slow that is. */
const READ_AHEAD_BYTES: number = 16 * 1024 * 1024;
/** About what a row takes in memory beside its name and value. */
const ROW_BYTES = 16;

/** The ranges of a space, all of whose pages show one moment. */
export function spaceRanges(root: RootKey, lookup?: Lookup): RangeSource {
  return {
    store: root.store,
    keyPrefix: '',
    hasMoments: true,
    open: (terms, filter) => new SpacePages(root, terms, filter, lookup),
  };
}

export function pageCommand(request: PageRequest, filter?: RangeFilter, lookup?: Lookup): Words {
  if (lookup === undefined) return rangeCommand(request, filter);
  return [SpaceCommand.lookup, encodeRangeRequest({ ...request, database: 0 }), lookup.definition, ...lookup.words];
}

/** Each request must go on where the last page has ended. */
class SpacePages implements RangePages {
  readonly #root: RootKey;
  readonly #context: CallContext;
  readonly #moment: Moment;
  readonly #isSnapshot: boolean;
  readonly #filter: RangeFilter | undefined;
  readonly #lookup: Lookup | undefined;
  /** The rows that the range wants beyond the fetched ones. */
  #rowsLeft: number;
  /** The request for the first page that is not fetched yet. */
  #next: PageRequest | undefined = undefined;
  readonly #ahead: (WireRangePage | MemDbError)[] = [];
  #aheadBytes = 0;
  #readingAhead: Promise<void> | undefined = undefined;
  #isClosed = false;

  constructor(root: RootKey, terms: RangeTerms, filter: RangeFilter | undefined, lookup: Lookup | undefined) {
    this.#root = root;
    this.#context = root.calls.context('a listing', terms.ofPages);
    this.#context.needsMarks = terms.snapshot === true || lookup !== undefined;
    this.#moment = new Moment(root);
    this.#isSnapshot = terms.snapshot !== false;
    this.#filter = filter;
    this.#lookup = lookup;
    this.#rowsLeft = terms.limit;
  }

  async ask(request: PageRequest): Promise<WireRangePage> {
    this.#isClosed = false;
    if (this.#ahead.length === 0 && this.#readingAhead !== undefined) await this.#readingAhead;
    const fetched = this.#ahead.shift();
    if (fetched instanceof Error) throw fetched;
    if (fetched !== undefined) this.#aheadBytes -= bytesOf(fetched);
    const page = fetched ?? (await this.#fetch(request));
    this.#readAhead();
    return page;
  }

  close(): void {
    this.#isClosed = true;
    this.#readAhead();
  }

  #readAhead(): void {
    if (this.#readingAhead !== undefined || !this.#moment.isPinned) return;
    if (this.#isClosed) this.#moment.release();
    else if (this.#next !== undefined && this.#aheadBytes < READ_AHEAD_BYTES)
      this.#readingAhead = this.#fetchAhead(this.#next);
  }

  /** After a failure the loop asks for that page itself. Only a lost moment must reach it. */
  async #fetchAhead(request: PageRequest): Promise<void> {
    const page = await this.#fetch(request).catch((error: Error) => error);
    this.#readingAhead = undefined;
    if (page instanceof MemDbError && page.code === 'snapshot-lost') this.#ahead.push(page);
    if (!(page instanceof Error)) {
      this.#ahead.push(page);
      this.#aheadBytes += bytesOf(page);
    }
    if (this.#isClosed || !(page instanceof Error)) this.#readAhead();
  }

  async #fetch(request: PageRequest): Promise<WireRangePage> {
    const [root, context] = [this.#root, this.#context];
    const learning = root.calls.learnFormat(context);
    if (learning !== undefined) await learning;
    // Rows that could not be read have not counted against the limit of the range.
    const wanted = Math.max(this.#rowsLeft, request.limit);
    const page = await this.#read(request, wanted).catch((error) =>
      afterBuild(root, error, context, () => this.#read(request, wanted)),
    );
    this.#rowsLeft = wanted - page.rows.length;
    const limit = Math.min(this.#rowsLeft, RANGE_ROWS_MAX);
    this.#next = page.next === undefined || limit === 0 ? undefined : { ...request, position: page.next, limit };
    return page;
  }

  async #read(request: PageRequest, wanted: number): Promise<WireRangePage> {
    const { markedSpaces } = this.#root.calls.can;
    const commands = [pageCommand(request, markedSpaces ? this.#filter : undefined, this.#lookup)];
    const keep = this.#isSnapshot && markedSpaces ? keepRest(wanted) : undefined;
    return readRangePage((await this.#moment.read(commands, keep, this.#context)).replies[0]);
  }
}

function bytesOf({ rows }: WireRangePage): number {
  return rows.reduce((sum, { name, value }) => sum + ROW_BYTES + name.length + value.length, 0);
}
