import { byteText, type CommandsReply, MemDbError, textBytes } from '@memdb/protocol';
import { isAtomicDatabase } from '../../model/database-prefix.js';
import { UNNAMED } from '../../model/key-events.js';
import type { Rights } from '../../model/rights.js';
import type { Words } from '../commands/core/arguments.js';
import type { Call } from '../commands/core/command.js';
import type { CommandContext } from '../commands/core/command-context.js';
import { keysOf } from '../commands/core/command-facts.js';
import { KeyConcurrencyLimiter } from '../commands/core/key-window.js';
import { EncodedReply, plainReply, RedisError, type Reply } from '../commands/core/reply.js';
import { TRACKED } from '../commands/server/connection-commands.js';
import type { Route } from '../dispatch/order.js';
import { HeldInvalidations, type HeldInvalidationsOptions } from './held-invalidations.js';
import type { TrackingOptions } from './tracking-options.js';
import type { TrackedDatabase, Tracker, TrackingTable } from './tracking-table.js';
import { WatchedFeed } from './watched-feed.js';

export interface ReadTrackerContext extends HeldInvalidationsOptions {
  readonly table: TrackingTable;
  readonly token: string;
  readonly rights: () => Rights | undefined;
}

const isScript = ({ command }: Call): boolean => command.usesKeys && command.group === 'scripting';
const isRead = ({ command }: Call): boolean => command.flags.includes('readonly');

/** Notes what one connection reads, from CLIENT TRACKING ON until OFF (docs/design/messages.md#tracking). */
export class ReadTracker implements Tracker {
  options: TrackingOptions;
  readonly token: string;
  trackedBytes = 0;
  /** Whether CLIENT CACHING has preceded this command or transaction. */
  isExcepted = false;
  readonly held: HeldInvalidations;
  readonly #context: ReadTrackerContext;
  readonly #databases: Map<number, TrackedDatabase> = new Map();
  /** A database that BCAST follows only because it is selected. */
  #unread: number | undefined;
  #rights: Rights | undefined;
  #runningScripts = 0;
  #isInCommand = false;

  constructor(options: TrackingOptions, context: ReadTrackerContext) {
    this.options = options;
    this.token = context.token;
    this.held = new HeldInvalidations(context);
    this.#context = context;
    this.#rights = context.rights();
    context.table.trackers.add(this);
  }

  end(): void {
    for (const number of this.#databases.keys()) this.#leave(number);
    this.#context.table.trackers.delete(this);
    this.held.clear();
  }

  invalidate(keys: readonly string[], database: number): void {
    const rights = this.#context.rights();
    const readable =
      rights === undefined ? keys : keys.filter((key) => rights.allowsKeyIn('read', database, textBytes(key)));
    // It may have cached keys that it must not hear of any more.
    if (readable.length !== keys.length && rights !== this.#rights) this.invalidateAll();
    else if (readable.length !== 0) this.held.add(readable, this.#isInCommand);
  }

  invalidateAll(): void {
    this.#rights = this.#context.rights();
    for (const database of this.#databases.values()) database.forgetAll(this);
    this.held.add(null, this.#isInCommand);
  }

  /** With BCAST, has the connection hear all later changes in the database that it has selected. */
  async follow(selected: number): Promise<void> {
    if (this.options.mode !== 'bcast' || this.#databases.has(selected)) return;
    if (this.#unread !== undefined) this.#leave(this.#unread);
    if (this.#context.rights()?.allowsDatabase(selected) === false) return;
    this.#unread = selected;
    await this.#whenReady(this.#join(selected));
  }

  #join(number: number): TrackedDatabase {
    const database = this.#databases.get(number) ?? this.#context.table.join(number, this);
    this.#databases.set(number, database);
    return database;
  }

  #leave(number: number): void {
    this.#context.table.leave(number, this);
    this.#databases.delete(number);
    this.#unread = undefined;
  }

  #whenReady({ feed }: TrackedDatabase): Promise<void> {
    return feed.whenReady().catch(this.#onFailure);
  }

  /** The command runs all the same, and the client is told not to keep its reply. */
  readonly #onFailure = (error: unknown): void => {
    if (!(error instanceof MemDbError)) throw error;
    this.invalidateAll();
  };

  /** The route of a command, or of the EXEC of these calls, with what tracking adds to it. */
  routeOf(route: Route, calls: readonly Call[], isExec: boolean, door: CommandContext): Route {
    const { selected } = door;
    const { mode } = this.options;
    const isAtomic = isAtomicDatabase(selected);
    const cached = (mode === 'optin') === this.isExcepted ? calls : [];
    // In an atomic database only the proposer knows what a script reads.
    const hasScript = isAtomic && cached.some(isScript);
    const read = keysOfAll(
      cached.filter((call) => (isScript(call) ? !isAtomic : isRead(call))),
      selected,
    );
    const run = (): Reply | Promise<Reply> => this.#run(route, calls, hasScript, selected);
    if (read.length === 0 && !hasScript) return { ...route, start: run };
    const isAtOnce = isAtomic && this.#databases.get(selected)?.feed.isReady === true;
    const start = (): Reply | Promise<Reply> => {
      const database = this.#join(selected);
      if (this.#unread === selected) this.#unread = undefined;
      this.#isInCommand = true;
      database.track(this, read);
      this.#isInCommand = false;
      return isAtOnce ? run() : this.#prepare(database, read, door).then(run);
    };
    if (isAtOnce) return { ...route, start };
    return {
      ...route,
      order: isExec || isAtomic || route.order === 'alone' ? 'alone' : (route.order ?? 'hold'),
      start,
    };
  }

  /** The expiries are read first. Afterwards a key could be gone, whose value the client has got. */
  async #prepare(tracked: TrackedDatabase, keys: readonly string[], { database }: CommandContext): Promise<void> {
    const { feed } = tracked;
    await this.#whenReady(tracked);
    if (!(feed instanceof WatchedFeed)) return;
    const noteExpiry = async (key: string): Promise<void> => {
      const expiresAtMs = await database.peek(key, (content) =>
        content.value === undefined ? 0 : content.expiresAtMs,
      );
      if (expiresAtMs !== 0) feed.reportAt(expiresAtMs, key);
    };
    await new KeyConcurrencyLimiter().map(keys, noteExpiry).catch(this.#onFailure);
  }

  #run({ start }: Route, calls: readonly Call[], hasScript: boolean, selected: number): Reply | Promise<Reply> {
    // The change feed takes a moment, and a client expects to read its own writes.
    const mustTell = !isAtomicDatabase(selected) && this.options.mode !== 'bcast' && !this.options.skipsOwnWrites;
    const written = mustTell
      ? keysOfAll(
          calls.filter(({ command }) => command.isWrite),
          selected,
        )
      : [];
    if (!hasScript && written.length === 0) return start();
    this.#runningScripts += Number(hasScript);
    return new Promise<Reply>((resolve) => resolve(start())).finally(() => {
      this.#runningScripts -= Number(hasScript);
      this.#databases.get(selected)?.tell(
        this,
        written.map((key) => ({ event: UNNAMED, key, origin: '' })),
      );
    });
  }

  /** Sends a transaction to an atomic database. `send` appends the commands that it is given. */
  async sendTransaction(
    number: number,
    isWrite: boolean,
    send: (last: readonly Words[]) => Promise<CommandsReply>,
  ): Promise<CommandsReply> {
    const database = this.#runningScripts === 0 ? undefined : this.#databases.get(number);
    if (database === undefined && !(isWrite && this.options.skipsOwnWrites)) return send([]);
    const since = database?.latest;
    const reply = await send([[TRACKED, this.token]]);
    const last = reply.replies.at(-1);
    const read = last === undefined ? [] : plainReply(new EncodedReply(last));
    if (Array.isArray(read)) database?.track(this, read.map(byteText), since);
    else if (database !== undefined) this.invalidateAll();
    return { ...reply, replies: reply.replies.slice(0, -1) };
  }
}

function keysOfAll(calls: readonly Call[], selected: number): string[] {
  return calls.flatMap(({ command, args }) => {
    try {
      return keysOf(command, args, selected);
    } catch (error) {
      // The command fails with the same error.
      if (error instanceof RedisError) return [];
      throw error;
    }
  });
}
