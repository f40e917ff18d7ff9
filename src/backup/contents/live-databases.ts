import { MemDbError } from '@memdb/client';
import {
  capabilitiesOf,
  decodeSerialAnswer,
  OPENED_DATABASE_BYTES,
  type SerialState,
  textBytes,
  viewOf,
} from '@memdb/protocol';
import { AtomicDatabase } from '../../collections/atomic-database.js';
import { decodeRoot } from '../../collections/collection.js';
import type { PageSource } from '../../collections/page-reader.js';
import type { KeyEntry } from '../../migrate/entry.js';
import { withRetries } from '../../migrate/target/attempt.js';
import type { ReadOptions } from '../../migrate/target/read-key.js';
import { outranks } from '../../model/acceptor-rules.js';
import { latin1Of, PAGE_NAME_BYTES } from '../../model/page.js';
import { readClusterClock } from '../../provisioning/node-statuses.js';
import { PageTable } from '../../storage/index/page-table.js';
import { topologyOf } from '../cluster-snapshot.js';
import type { Spool } from '../spool.js';
import { DatabaseSnapshot } from './database-snapshot.js';
import { RestorePart } from './restore-part.js';
import { openRoot } from './root-elements.js';

/** What a replica holds of a database. It keeps that for the `session`, which is 0 if there is no root. */
interface Opened {
  readonly node: number;
  readonly session: number;
  readonly epoch: number;
  readonly majority: number;
  readonly state: SerialState;
}

/** Pages beyond so many bytes go to the spool. */
const MEMORY_BYTES_MAX: number = 64 * 1024 * 1024;
const PAGE_HEADER_BYTES: number = PAGE_NAME_BYTES + 4;

/** Copies atomic databases out of a running cluster, each as it is at one moment (docs/design/export-format.md#atomic-databases). */
export class LiveDatabases {
  readonly #options: ReadOptions;
  readonly #spool: Spool;
  readonly #part: RestorePart;
  #memoryBytes = 0;
  #clock: (() => number) | undefined;

  constructor(options: ReadOptions, spool: Spool, prefix: string) {
    this.#options = options;
    this.#spool = spool;
    this.#part = new RestorePart(prefix === '' ? {} : { prefix });
  }

  /** Returns a function that lists the keys with the prefix, or why the database can only be read key by key. */
  async copy(database: number): Promise<(() => Iterable<KeyEntry>) | string> {
    const { client } = this.#options;
    if (!capabilitiesOf(topologyOf(client).format).databaseSnapshots)
      return 'the cluster is not upgraded to format 9 yet';
    let copy: { readonly root: Uint8Array; readonly pages: PageSource } | undefined;
    try {
      copy = await this.#copyNewest(database);
    } catch (error) {
      if (error instanceof MemDbError && error.code === 'not-permitted')
        return 'this access key may not read all of it';
      throw error;
    }
    if (copy === undefined) return () => [];
    const content = openRoot(copy.root, copy.pages);
    if (!(content instanceof AtomicDatabase) || content.isRestoring) return 'a restore has not finished it';
    this.#clock ??= await readClusterClock(client, this.#options);
    const [snapshot, nowMs] = [new DatabaseSnapshot(database, copy.root, copy.pages, this.#part), this.#clock()];
    return () => snapshot.entries(nowMs);
  }

  /** A replica that fails on the way is replaced by starting anew. */
  async #copyNewest(database: number, attempts = 3): Promise<{ root: Uint8Array; pages: PageSource } | undefined> {
    const newest = await withRetries(() => this.#openNewest(database));
    try {
      const { hasRoot, value: root } = newest.state;
      if (!hasRoot || decodeRoot(latin1Of(root, 0, root.length)).collection === undefined) return undefined;
      return { root, pages: await this.#download(database, newest) };
    } catch (error) {
      if (!(error instanceof MemDbError) || attempts === 1) throw error;
    } finally {
      this.#close(database, newest);
    }
    return this.#copyNewest(database, attempts - 1);
  }

  /** The newest state among a majority of the replicas of one epoch has every acknowledged write. It waits for no other node. */
  #openNewest(database: number): Promise<Opened> {
    const { client, timeoutMs } = this.#options;
    const opened: Opened[] = [];
    const errors: MemDbError[] = [];
    let newest: Opened | undefined;
    return new Promise((resolve, reject) => {
      const ask = async (node: number): Promise<void> => {
        const reply = await client.admin.databasePages(node, { database, session: 0, chunk: 0 }, { timeoutMs });
        const one = decodeOpened(node, reply);
        if (newest !== undefined) return this.#close(database, one);
        opened.push(one);
        const peers = opened.filter(({ epoch }) => epoch === one.epoch);
        if (peers.length < one.majority) return;
        newest = peers.reduce((best, other) => (outranks(other.state, best.state) ? other : best));
        for (const other of opened) if (other !== newest) this.#close(database, other);
        resolve(newest);
      };
      const asked = topologyOf(client).nodes.map(({ number }) =>
        ask(number).catch((error: MemDbError) => (error.code === 'not-permitted' ? reject(error) : errors.push(error))),
      );
      void Promise.all(asked).then(() => {
        if (newest !== undefined) return;
        for (const one of opened) this.#close(database, one);
        const reasons = errors.flatMap(({ code, message }) => (code === 'not-replica' ? [] : message));
        const message = `Too few replicas of an atomic database can be read. ${reasons[0] ?? ''}`.trim();
        reject(new MemDbError('unavailable', message, { outcome: 'not-applied', retryable: true }));
      });
    });
  }

  async #download(database: number, { node, session }: Opened): Promise<PageSource> {
    const { client, timeoutMs } = this.#options;
    // A page's `location` is the number of its chunk, and its `state` is its offset there.
    const table = new PageTable();
    const chunks: ((start: number, length: number) => Uint8Array)[] = [];
    for (;;) {
      const request = { database, session, chunk: chunks.length + 1 };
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
    return this.#memoryBytes <= MEMORY_BYTES_MAX
      ? readerOf(bytes)
      : readerOfSpool(this.#spool, this.#spool.append(bytes));
  }

  /** A node that does not hear of it ends the session by itself. */
  #close(database: number, { node, session }: Opened): void {
    const { client, timeoutMs } = this.#options;
    if (session !== 0) client.admin.databasePages(node, { database, session, chunk: 0 }, { timeoutMs }).catch(() => {});
  }
}

const readerOf = (bytes: Uint8Array) => (start: number, length: number) => bytes.subarray(start, start + length);
const readerOfSpool = (spool: Spool, position: number) => (start: number, length: number) =>
  spool.read(position + start, length);

function decodeOpened(node: number, reply: Uint8Array): Opened {
  const view = viewOf(reply);
  const answer = decodeSerialAnswer(reply, view, OPENED_DATABASE_BYTES, reply.length, true);
  if (answer.kind !== 'state') throw new MemDbError('bad-request', `Node ${node} has sent no state of the database.`);
  const [session, epoch, majority] = [0, 4, 8].map((at) => view.getUint32(at, true));
  return { node, session, epoch, majority, state: answer.state };
}
