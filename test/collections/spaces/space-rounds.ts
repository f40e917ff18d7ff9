import {
  ABOVE_ALL_NAMES,
  byteText,
  decodeRangePage,
  encodeRangeRequest,
  FORMAT_HIGHEST,
  type RangeRequest,
  textBytes,
  viewOf,
} from '@memdb/protocol';
import { type Collection, decodeRoot, encodeRoot } from '../../../src/collections/collection.js';
import type { CallFacts } from '../../../src/collections/executor.js';
import { writeWhole } from '../../../src/collections/open.js';
import { PageReader, type PageSource } from '../../../src/collections/page-reader.js';
import { PageWriter } from '../../../src/collections/page-writer.js';
import { Space } from '../../../src/collections/spaces/space.js';
import { PageBodyParser } from '../../../src/collections/tree-node.js';
import { PAGE_NAME_BYTES, PageNameGenerator } from '../../../src/model/page.js';
import { RedisError, type Reply, Status } from '../../../src/redis/commands/core/reply.js';
import type { Scripts } from '../../../src/redis/commands/core/scripts.js';
import { adoptedSpace, withoutVersions } from '../../../src/redis/commands/keys/roots.js';
import { findSentCommand } from '../../../src/redis/commands/table.js';
import { TransactionRunner, type TransactionRuntime } from '../../../src/redis/proposer/transaction-runner.js';

export type Words = readonly (string | number)[];

/** A reply, whose shape each test knows. */
export type Plain = ReturnType<typeof JSON.parse>;

function plain(reply: Reply): unknown {
  if (reply instanceof RedisError) return reply.message;
  if (reply instanceof Status) return reply.text;
  return Array.isArray(reply) ? reply.map(plain) : reply;
}

export const RUNTIME: TransactionRuntime = {
  find: findSentCommand,
  scripts: {} as Scripts,
  randomBelow: () => 0,
  onFailure: (error: unknown): never => {
    throw error;
  },
};

/** Offers its pages in place, as a node's store does. */
export function locatingSource(bodies: ReadonlyMap<string, string>): PageSource {
  return {
    read: (name) => bodies.get(name),
    locate: (words, at, place) => {
      const body = bodies.get(byteText(new Uint8Array(words.buffer, 4 * at, PAGE_NAME_BYTES)));
      if (body === undefined) return false;
      const bytes = textBytes(`before${body}behind`);
      Object.assign(place, { bytes, view: viewOf(bytes), start: 6, end: 6 + body.length });
      return true;
    },
  };
}

/** The rounds of one space without a node: each operation decodes the root, runs its commands, and writes the pages. */
export class SpaceRounds {
  format: number = FORMAT_HIGHEST;
  lineage = 'first';
  nowMs = 1_000_000;
  stamp = 0;
  root: string | undefined;
  expiresAtMs = 0;
  readonly bodies: Map<string, string> = new Map();
  readonly pages: PageReader = new PageReader(locatingSource(this.bodies));
  readonly #names = new PageNameGenerator(1, 1);
  readonly #key: string;

  constructor(key = 'acme') {
    this.#key = key;
  }

  get collection(): Collection | undefined {
    return this.root === undefined ? undefined : decodeRoot(this.root).collection;
  }

  /** The root, and all pages that it reaches. */
  get stored(): string[] {
    const all = this.root === undefined ? [] : [this.root];
    for (const body of all) all.push(...new PageBodyParser(body).names().map((name) => this.bodies.get(name) ?? ''));
    return all;
  }

  facts(): CallFacts {
    const { format, lineage, nowMs } = this;
    const limits = { valueBytesMax: 1 << 24, pageBytesMax: 1 << 24 };
    const stamp = { counter: this.stamp, node: 1 };
    return {
      ...limits,
      isReadOnly: false,
      key: this.#key,
      database: 0,
      stamp,
      format,
      lineage,
      nowMs,
      expiryMs: nowMs,
    };
  }

  open(): Space {
    const space = new Space(this.pages, this.collection).begin(this.facts(), this.expiresAtMs);
    return Object.assign(space, { nowMs: this.nowMs, version: this.stamp + 3, removesExpired: true });
  }

  /** Returns the replies, with errors as their text. There are none if a guard does not hold. */
  run(...commands: Words[]): Plain[] {
    const space = this.open();
    const sent = commands.map(([name, ...args]) => ({ name: `${name}`, args: args.map(String) }));
    const replies = new TransactionRunner(space, this.facts(), RUNTIME, true).run(sent).map(plain);
    if (space.mark !== 0) this.#store(space);
    return replies;
  }

  one(...words: Words): Plain {
    return this.run(words)[0];
  }

  #store(space: Space): void {
    const writer = new PageWriter(this.pages, () => this.#names.next(), Number.POSITIVE_INFINITY);
    space.keepChanges();
    this.stamp = space.version;
    this.root = space.plainEntry ? undefined : encodeRoot({ collection: writeWhole(space, writer), replies: [] });
    this.expiresAtMs = this.root === undefined ? 0 : space.expiresAtMs;
    for (const { name, body } of writer.pages) this.bodies.set(name, body);
  }

  /** Returns a function that gives the space its present root again, as a restore does. */
  backUp(): () => void {
    const { collection, stamp } = this;
    const copy = collection && withoutVersions(collection, { counter: stamp, node: 1 });
    return () => {
      this.stamp += 3;
      this.root = copy && encodeRoot({ collection: adoptedSpace(copy, this.stamp), replies: [] });
    };
  }
}

export function commit(...writes: Words[]): Words {
  return ['memdb.commit', ...writes.flatMap((words) => [words.length, ...words])];
}

export function preview(read: Words, ...writes: Words[]): Words {
  return ['memdb.preview', read.length, ...read, ...commit(...writes).slice(1)];
}

export function rangeWord(request: Partial<RangeRequest> = {}): string {
  const position = request.isReverse ? ABOVE_ALL_NAMES : '';
  const all = { database: 0, prefix: '', from: '', to: ABOVE_ALL_NAMES, delimiter: '', limit: 1000, position };
  return byteText(encodeRangeRequest({ ...all, isReverse: false, wantsValues: true, ...request }));
}

export function pageOf(reply: Uint8Array): { rows: [name: string, value: string][]; next: string | undefined } {
  const { rows, next } = decodeRangePage(reply, viewOf(reply), 0, reply.length);
  return { rows: rows.map(({ name, value }) => [byteText(name), byteText(value)]), next };
}
