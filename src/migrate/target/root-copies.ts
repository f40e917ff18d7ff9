import { type Client, MemDbError } from '@memdb/client';
import {
  type DatabasePagesRequest,
  decodeSerialAnswer,
  OPENED_DATABASE_BYTES,
  type SerialState,
  textBytes,
  viewOf,
} from '@memdb/protocol';
import type { PageSource } from '../../collections/page-reader.js';
import { outranks } from '../../model/acceptor-rules.js';
import { latin1Of, PAGE_NAME_BYTES } from '../../model/page.js';
import { PageTable } from '../../storage/index/page-table.js';
import { withRetries } from './attempt.js';

/** An atomic database, or a space. */
export type RootHolder = Pick<DatabasePagesRequest, 'database' | 'space'>;

/** A temporary file. `append` returns the position of the bytes. */
export interface PageSpool {
  append(bytes: Uint8Array): number;
  read(position: number, length: number): Uint8Array;
}

export interface CopyOptions {
  readonly client: Client;
  readonly timeoutMs: number;
  /** Takes the pages that exceed 64 MiB. Default: they stay in memory. */
  readonly spool?: PageSpool | undefined;
}

export interface RootCopy {
  readonly state: SerialState;
  readonly pages: PageSource;
}

/** What a replica holds. It keeps that for the `session`, which is 0 if there is no page. */
interface Opened {
  readonly node: number;
  readonly session: number;
  readonly epoch: number;
  readonly majority: number;
  readonly state: SerialState;
}

const MEMORY_BYTES_MAX: number = 64 * 1024 * 1024;
const PAGE_HEADER_BYTES: number = PAGE_NAME_BYTES + 4;
export const NO_PAGES: PageSource = { read: () => undefined };

/** Copies roots with their pages out of a running cluster, each as it is at one moment (docs/design/export-format.md#from-one-moment). */
export class RootCopies {
  readonly #options: CopyOptions;
  #memoryBytes = 0;

  constructor(options: CopyOptions) {
    this.#options = options;
  }

  /** A replica that fails on the way is replaced by starting anew. */
  async copy(holder: RootHolder, attempts = 3): Promise<RootCopy> {
    const newest = await withRetries(() => this.#openNewest(holder));
    try {
      return { state: newest.state, pages: newest.session === 0 ? NO_PAGES : await this.#download(holder, newest) };
    } catch (error) {
      if (!(error instanceof MemDbError) || attempts === 1) throw error;
    } finally {
      this.#close(holder, newest);
    }
    return this.copy(holder, attempts - 1);
  }

  /** The newest state among a majority of the replicas of one epoch has every acknowledged write. It waits for no other node. */
  #openNewest(holder: RootHolder): Promise<Opened> {
    const { client, timeoutMs } = this.#options;
    const opened: Opened[] = [];
    const errors: MemDbError[] = [];
    let newest: Opened | undefined;
    return new Promise((resolve, reject) => {
      const ask = async (node: number): Promise<void> => {
        const reply = await client.admin.databasePages(node, { ...holder, session: 0, chunk: 0 }, { timeoutMs });
        const one = decodeOpened(node, reply);
        if (newest !== undefined) return this.#close(holder, one);
        opened.push(one);
        const peers = opened.filter(({ epoch }) => epoch === one.epoch);
        if (peers.length < one.majority) return;
        newest = peers.reduce((best, other) => (outranks(other.state, best.state) ? other : best));
        for (const other of opened) if (other !== newest) this.#close(holder, other);
        resolve(newest);
      };
      const asked = (client.topology?.nodes ?? []).map(({ number }) =>
        ask(number).catch((error: MemDbError) => (error.code === 'not-permitted' ? reject(error) : errors.push(error))),
      );
      void Promise.all(asked).then(() => {
        if (newest !== undefined) return;
        for (const one of opened) this.#close(holder, one);
        const reasons = errors.flatMap(({ code, message }) => (code === 'not-replica' ? [] : message));
        const message =
          `Too few replicas of ${holder.space ? 'a space' : 'an atomic database'} can be read. ${reasons[0] ?? ''}`.trim();
        reject(new MemDbError('unavailable', message, { outcome: 'not-applied', retryable: true }));
      });
    });
  }

  async #download(holder: RootHolder, { node, session }: Opened): Promise<PageSource> {
    const { client, timeoutMs } = this.#options;
    // A page's `location` is the number of its chunk, and its `state` is its offset there.
    const table = new PageTable();
    const chunks: ((start: number, length: number) => Uint8Array)[] = [];
    for (;;) {
      const request = { ...holder, session, chunk: chunks.length + 1 };
      const bytes = await withRetries(() => client.admin.databasePages(node, request, { timeoutMs }));
      if (bytes.length === 0) break;
      const view = viewOf(bytes);
      for (let at = 0; at < bytes.length; at += PAGE_HEADER_BYTES + view.getUint32(at + PAGE_NAME_BYTES, true)) {
        if (table.findAt(view, at)) continue;
        table.insert(view.getInt32(at, true), view.getInt32(at + 4, true), view.getInt32(at + 8, true), request.chunk);
        table.state = at;
      }
      chunks.push(this.#keep(bytes));
    }
    return {
      read: (name) => {
        if (!table.findAt(viewOf(textBytes(name)), 0)) return undefined;
        const [read, at] = [chunks[table.location - 1], table.state];
        const length = viewOf(read(at + PAGE_NAME_BYTES, 4)).getUint32(0, true);
        return latin1Of(read(at + PAGE_HEADER_BYTES, length), 0, length);
      },
    };
  }

  #keep(bytes: Uint8Array): (start: number, length: number) => Uint8Array {
    this.#memoryBytes += bytes.length;
    const { spool } = this.#options;
    return spool === undefined || this.#memoryBytes <= MEMORY_BYTES_MAX
      ? readerOf(bytes)
      : readerOfSpool(spool, spool.append(bytes));
  }

  /** A node that does not hear of it ends the session by itself. */
  #close(holder: RootHolder, { node, session }: Opened): void {
    const { client, timeoutMs } = this.#options;
    if (session !== 0)
      client.admin.databasePages(node, { ...holder, session, chunk: 0 }, { timeoutMs }).catch(() => {});
  }
}

const readerOf = (bytes: Uint8Array) => (start: number, length: number) => bytes.subarray(start, start + length);
const readerOfSpool = (spool: PageSpool, position: number) => (start: number, length: number) =>
  spool.read(position + start, length);

function decodeOpened(node: number, reply: Uint8Array): Opened {
  const view = viewOf(reply);
  const answer = decodeSerialAnswer(reply, view, OPENED_DATABASE_BYTES, reply.length, true);
  if (answer.kind !== 'state') throw new MemDbError('bad-request', `Node ${node} has sent no state of the root.`);
  const [session, epoch, majority] = [0, 4, 8].map((at) => view.getUint32(at, true));
  return { node, session, epoch, majority, state: answer.state };
}
