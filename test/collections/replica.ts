import { CollectionType, viewOf } from '@memdb/protocol';
import type { AtomicDatabase } from '../../src/collections/atomic-database.js';
import { type Collection, decodeRoot, encodeRoot } from '../../src/collections/collection.js';
import { Entry, STRING_TYPE } from '../../src/collections/entry.js';
import { OneKey } from '../../src/collections/one-key.js';
import { writeWhole } from '../../src/collections/open.js';
import { type OpenCollection, OpenCollections } from '../../src/collections/open-collections.js';
import { PageReader, type PageSource } from '../../src/collections/page-reader.js';
import { PageWriter } from '../../src/collections/page-writer.js';
import { sortableNumber } from '../../src/collections/sortable-number.js';
import { PageBodyParser, varint } from '../../src/collections/tree-node.js';
import { latin1Of, PageNameGenerator, type PagePlace } from '../../src/model/page.js';
import { Span } from '../../src/model/span.js';

const REQUEST = { key: new Span(), hash: 1, isWrite: true };

/** A replica of one serial key: it keeps only the pages that its last root reaches. */
export class Replica implements PageSource {
  root: Collection | undefined;
  loggedBytes = 0;
  bodies: Map<string, Buffer> = new Map();
  readonly names: PageNameGenerator = new PageNameGenerator(1, 1);

  read(name: string): string | undefined {
    return this.bodies.get(name)?.toString('latin1');
  }

  locate(words: Int32Array, at: number, place: PagePlace): boolean {
    const bytes = this.bodies.get(latin1Of(new Uint8Array(words.buffer), 4 * at, 4 * at + 12));
    if (bytes !== undefined) Object.assign(place, { bytes, view: viewOf(bytes), start: 0, end: bytes.length });
    return bytes !== undefined;
  }

  get storedBytes(): number {
    return [...this.bodies.values()].reduce((sum, { length }) => sum + length, 0);
  }

  /** Stores an atomic database of these strings as release 0.3.0 did: one tree, in the orders of creation, expiry and name. */
  storeTree(strings: readonly (readonly [name: string, value: string, expiresAtMs?: number])[]): void {
    const writer = this.newWriter();
    const keys = new OneKey(writer.reader, Entry.absent());
    keys.edit('', CollectionType.set, (tree) => {
      for (const [at, [name, value, expiresAtMs = 0]] of strings.entries()) {
        tree.put(`c${sortableNumber(at + 1)}`, name);
        if (expiresAtMs !== 0) tree.put(`e${sortableNumber(expiresAtMs)}${name}`, '');
        tree.put(`k${name}`, [STRING_TYPE, 1, expiresAtMs, at + 1].map(varint).join('') + value);
      }
    });
    this.accept({ ...writeWhole(keys, writer), type: CollectionType.database }, writer);
  }

  newWriter(pageBytesMax = 16_384): PageWriter {
    return new PageWriter(new PageReader(this), () => this.names.next(), pageBytesMax);
  }

  log({ pages, pageBytesMax }: PageWriter): void {
    for (const { name, body } of pages.splice(0)) {
      if (body.length > pageBytesMax) throw new Error(`a page has ${body.length} bytes`);
      this.bodies.set(name, Buffer.from(body, 'latin1'));
      this.loggedBytes += body.length;
    }
  }

  accept(collection: Collection, writer: PageWriter): void {
    this.log(writer);
    const root = encodeRoot({ collection, replies: [] });
    const kept = new Map<string, Buffer>();
    for (const unread = new PageBodyParser(root).names(); unread.length > 0;) {
      const name = unread.pop() as string;
      const body = this.bodies.get(name);
      if (body === undefined) throw new Error('a root reaches a page that was freed');
      if (!kept.has(name)) unread.push(...new PageBodyParser(latin1Of(body, 0, 2 + 12 * body.readUInt16LE())).names());
      kept.set(name, body);
    }
    this.bodies = kept;
    this.root = decodeRoot(root).collection;
  }
}

/** Runs the rounds of an atomic database on a replica. */
export class DatabaseProposer {
  readonly replica: Replica;
  readonly writer: PageWriter;
  readonly collections: OpenCollections;
  isShortOfMemory = false;
  nowMs = 0;
  version = 0;
  replays = 0;

  constructor(replica: Replica, replayFuelMax: number, pageBytesMax?: number) {
    this.replica = replica;
    this.writer = replica.newWriter(pageBytesMax);
    this.collections = new OpenCollections({
      writer: this.writer,
      nowMs: () => this.nowMs,
      newSeed: () => replica.names.next().slice(2, 10),
      memoryPressure: () => Number(this.isShortOfMemory),
      journalBytesMax: () => Number.POSITIVE_INFINITY,
      hasRoomFor: () => !this.isShortOfMemory,
      replayFuelMax,
      onReplay: () => this.replays++,
    });
  }

  open(): OpenCollection {
    const { root } = this.replica;
    const open = root ? this.collections.open(REQUEST, root, Number.POSITIVE_INFINITY) : undefined;
    return open ?? this.collections.openEmptyDatabase(REQUEST);
  }

  get database(): AtomicDatabase {
    return this.open().keys as AtomicDatabase;
  }

  /** A round that is lost leaves the replica as it was. */
  round(run: (database: AtomicDatabase, open: OpenCollection) => unknown, isLost = false): void {
    const open = this.open();
    const database = Object.assign(open.keys as AtomicDatabase, { nowMs: this.nowMs, removesExpired: true });
    database.version = ++this.version;
    database.isPeeking = false;
    database.touch();
    run(database, open);
    database.keepChanges();
    const root = open.commit();
    if (isLost) this.writer.pages.length = 0;
    else this.replica.accept(root, this.writer);
  }

  /** Runs rounds until there is no journal, and nothing to clean or convert. */
  settle(): void {
    for (let open = this.open(); ; open = this.open()) {
      const { facts } = open.keys;
      const isConverted = !facts.isConverting;
      if (isConverted && !open.journalling?.hasJournal && !open.keys.needsCleaning(Number(this.isShortOfMemory)))
        return;
      open.wantedFuel = 1e9;
      this.round(() => open.convert());
    }
  }
}
