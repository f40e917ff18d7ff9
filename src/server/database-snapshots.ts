import {
  type DatabasePagesRequest,
  databaseKeyPrefix,
  databaseOfBytes,
  encodeSerialAnswer,
  isAtomicDatabase,
  keyHash,
  Namespace,
  OPENED_DATABASE_BYTES,
  textBytes,
  viewOf,
} from '@memdb/protocol';
import type { ReplicaSets } from '../cluster/epochs/replica-sets.js';
import { CHILD_COUNT_BYTES, contentsOffset, latin1Of, PAGE_NAME_BYTES } from '../model/page.js';
import type { Timer, Timers } from '../ports/timers.js';
import { type ReplyError, refusal } from '../requests/replies.js';
import { SNAPSHOT_IDLE_MS } from '../storage/snapshot-sessions.js';
import type { Store } from '../storage/store.js';
import { NOT_BOOTSTRAPPED, NOT_REPLICA } from './refusals.js';

interface Session {
  /** The key of the root, with one character for each byte. */
  readonly name: string;
  readonly isOfSpace: boolean;
  readonly root: Uint8Array;
  /** The names of the pages that are still to be sent. */
  readonly unsent: string[];
  chunk: number;
  lastChunk: Uint8Array;
  timer: Timer;
}

const CHUNK_BYTES: number = 256 * 1024;
/** Each keeps the pages of an old state from being freed. */
const SESSIONS_PER_KEY_MAX = 4;
/** An export reads up to 128 spaces at a time. Each session holds a chunk. */
const SESSIONS_OF_SPACES_MAX = 256;
/** No key has this hash, so a session releases the pins of none. */
const NO_HASH = -1;
const NO_BYTES = new Uint8Array(0);
const TOO_MANY = refusal('overloaded', 'too many exports read this database or space, or this node; try again later');
const UNKNOWN = refusal('bad-request', 'this node does not hold that state any more; export again');

/**
 * Keeps the pages of the root of an atomic database or a space while an export reads them. The reader names no page, so it gets only
 * those of that root.
 */
export class DatabaseSnapshots {
  readonly #store: Store;
  readonly #timers: Timers;
  readonly #sessions: Map<number, Session> = new Map();
  #lastId: number;

  /** `firstId` must differ from run to run, so that an id from before a restart matches no new session. */
  constructor(store: Store, timers: Timers, firstId: number) {
    this.#store = store;
    this.#timers = timers;
    this.#lastId = firstId;
  }

  /** Returns the body of the reply. */
  onRequest(
    { database, space, session: id, chunk }: DatabasePagesRequest,
    sets: ReplicaSets | undefined,
  ): Uint8Array | ReplyError {
    if (space === undefined && !isAtomicDatabase(database))
      return refusal('bad-request', `database ${database} is not atomic`);
    if (space !== undefined && (space.length === 0 || databaseOfBytes(space, 0, space.length) !== 0))
      return refusal('bad-request', 'a space is a key of database 0');
    const key = space ?? databaseKeyPrefix(database);
    if (id === 0) return sets === undefined ? NOT_BOOTSTRAPPED : this.#open(key, space !== undefined, sets);
    const session = this.#sessions.get(id);
    if (session?.name !== latin1Of(key, 0, key.length)) return UNKNOWN;
    if (chunk === 0) this.#close(id);
    else if (chunk === session.chunk + 1) this.#advance(id, session);
    return chunk === 0 ? NO_BYTES : chunk === session.chunk ? session.lastChunk : UNKNOWN;
  }

  stop(): void {
    for (const { timer } of this.#sessions.values()) this.#timers.stop(timer);
  }

  #open(key: Uint8Array, isOfSpace: boolean, sets: ReplicaSets): Uint8Array | ReplyError {
    const store = this.#store;
    const name = latin1Of(key, 0, key.length);
    const hash = keyHash(key, viewOf(key), 0, key.length, store.hashSeed);
    const { selfIndex, currentMask, majority } = sets.ofHash(hash);
    if (selfIndex === -1 || (currentMask & (1 << selfIndex)) === 0) return NOT_REPLICA;
    const alike = [...this.#sessions.values()].filter((one) => one.isOfSpace === isOfSpace);
    if (isOfSpace && alike.length >= SESSIONS_OF_SPACES_MAX) return TOO_MANY;
    if (alike.filter((one) => one.name === name).length >= SESSIONS_PER_KEY_MAX) return TOO_MANY;
    const state = store.serial.read(Namespace.key, hash, viewOf(key), 0, key.length);
    const answer = encodeSerialAnswer({ kind: 'state', state });
    const reply = Buffer.concat([new Uint8Array(OPENED_DATABASE_BYTES), answer]);
    const unsent = state.hasRoot === true ? childrenOf(state.value) : [];
    if (unsent.length > 0) {
      const [id, root] = [(this.#lastId % 0xffffffff) + 1, Uint8Array.from(state.value)];
      this.#lastId = id;
      store.pages.addReferencesOfRoot(NO_HASH, viewOf(root), 0);
      const timer = this.#startIdleTimer(id);
      this.#sessions.set(id, { name, isOfSpace, root, unsent, chunk: 0, lastChunk: NO_BYTES, timer });
      store.erasure.readers.add(root);
      reply.writeUInt32LE(id, 0);
    }
    reply.writeUInt32LE(sets.epoch, 4);
    reply.writeUInt32LE(majority, 8);
    return reply;
  }

  /** Each page of a chunk is its name, a u32 length and its body. The chunk after the last is empty. */
  #advance(id: number, session: Session): void {
    const pieces: Uint8Array[] = [];
    for (let bytes = 0; bytes < CHUNK_BYTES && session.unsent.length > 0;) {
      const name = session.unsent.pop() as string;
      const body = textBytes(this.#store.pages.read(name) as string);
      const length = Buffer.alloc(4);
      length.writeUInt32LE(body.length);
      pieces.push(textBytes(name), length, body);
      bytes += PAGE_NAME_BYTES + body.length;
      for (const child of childrenOf(body)) session.unsent.push(child);
    }
    session.chunk++;
    session.lastChunk = Buffer.concat(pieces);
    this.#timers.stop(session.timer);
    session.timer = this.#startIdleTimer(id);
  }

  #startIdleTimer(id: number): Timer {
    return this.#timers.start(SNAPSHOT_IDLE_MS, () => this.#close(id));
  }

  #close(id: number): void {
    const { root, timer } = this.#sessions.get(id) as Session;
    this.#sessions.delete(id);
    this.#store.erasure.readers.delete(root);
    this.#timers.stop(timer);
    this.#store.pages.removeReferencesOfRoot(viewOf(root), 0);
  }
}

function childrenOf(body: Uint8Array): string[] {
  const names: string[] = [];
  for (let at = CHILD_COUNT_BYTES, end = contentsOffset(viewOf(body), 0); at < end; at += PAGE_NAME_BYTES)
    names.push(latin1Of(body, at, at + PAGE_NAME_BYTES));
  return names;
}
