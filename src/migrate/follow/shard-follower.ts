import { isAtomicDatabase } from '@memdb/protocol';
import { RdbError } from '../../rdb/values.js';
import { findCommand } from '../../redis/commands/table.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { EntryOrRejection } from '../entry.js';
import { RdbEntries } from '../files/rdb-entries.js';
import { firstOf } from '../key-map.js';
import { type CommandKeys, isKnownCommand, keysOfCommand } from '../known-commands.js';
import { textOf } from '../replies.js';
import { SourceError } from '../source/redis-connection.js';
import { isPassing } from '../target/settled-relay.js';
import { keyEntryOf } from '../target/whole-keys.js';
import type { TargetWrite } from './command-writer.js';
import type { Feed, SourceCommand, Unit } from './feed.js';
import { FETCH_RIGHTS, type FetchedKeys, fetchKeys } from './fetch-keys.js';
import type { FollowedKeys } from './followed-keys.js';
import type { ReplicaLink } from './replica-link.js';
import { simplified } from './rewrites.js';
import type { ShardCopy } from './shard-copy.js';
import { SourceKeys, unfollowable } from './source-keys.js';
import { SlotsMoved } from './source-link.js';
import { idIn, keysInTwoDatabases, markStale, type Translation, translate } from './translate.js';

/** A batch of writes ends with the transaction that reaches one of these limits. */
const BATCH_WRITES = 2000;
const BATCH_BYTES: number = 1024 * 1024;
const BATCH_WORDS = 8000;
const KEYS_PER_FETCH = 256;
const EXPIRIES_PER_FETCH = 4096;
/** A time to live is counted from now if the follower lags less than this. */
const RECENT_MS = 500;

/**
 * Applies one feed: its snapshot, and then each write once. A key for which that is impossible, or in doubt, is
 * **stale**. It is read from the source together with an offset, and replaced when the feed has been applied up to there.
 */
export class ShardFollower implements ShardCopy {
  readonly link: ReplicaLink;
  readonly feed: Feed;
  readonly #keys: FollowedKeys;
  readonly #snapshot: RdbEntries;
  readonly #sourceKeys: SourceKeys = new SourceKeys();
  /** Each with the time up to which the key had all writes of the source. */
  readonly stale: Map<string, number> = new Map();
  /** Likewise, the keys of which only the expiry may differ. */
  readonly #staleExpiries: Map<string, number> = new Map();
  /** The reply with which the source has refused the last fetch. */
  #fetchRefusal: string | undefined;
  /** In the order of their offsets. */
  #fetched: FetchedKeys[] = [];
  #writes: TargetWrite[] = [];
  /** The last command that MemDB cannot repeat. */
  #unrepeated: SourceCommand | undefined;

  constructor(link: ReplicaLink, feed: Feed, keys: FollowedKeys) {
    this.link = link;
    this.feed = feed;
    this.#keys = keys;
    this.#snapshot = new RdbEntries(keys.options.selection);
  }

  get history(): string {
    return this.feed.history;
  }

  get isCurrent(): boolean {
    return this.link.feed === this.feed;
  }

  get isCopied(): boolean {
    return this.feed.applied !== undefined;
  }

  get waitingBytes(): number {
    return this.feed.waitingBytes;
  }

  get syncedAtMs(): number {
    const [oldestMs = Number.POSITIVE_INFINITY] = this.stale.values();
    const [oldestExpiryMs = oldestMs] = this.#staleExpiries.values();
    return Math.min(oldestMs, oldestExpiryMs, this.link.syncedAtMs);
  }

  get hindrance(): string | undefined {
    if (this.#fetchRefusal !== undefined) return `the source does not let keys be read: ${this.#fetchRefusal}`;
    const stale = this.#keys.describeStale(this.stale);
    return stale && this.#unrepeated
      ? `${stale}; MemDB cannot repeat ${this.#unrepeated.name.toUpperCase()} here`
      : stale;
  }

  markStale(id: string, sinceMs: number = this.link.syncedAtMs): void {
    if (!this.stale.has(id)) this.stale.set(id, sinceMs);
  }

  /** Stores a piece of the snapshot. Returns false if none has arrived. */
  async copy(): Promise<boolean> {
    const { feed } = this;
    const { target } = this.#keys;
    if (this.link.feed !== feed) return false;
    const bytes = feed.snapshot.take();
    try {
      for (const line of bytes === undefined ? [] : this.#snapshot.push(bytes)) {
        await this.#keys.store(line, this);
        const entry = keyEntryOf(line);
        if (entry?.kind === 'key' || entry?.number === 1) this.#keys.counts.keys++;
      }
      if (bytes === undefined && feed.hasSnapshot) {
        this.#snapshot.end();
        await target.settle();
        feed.onSnapshotStored(this.#snapshot.streamDatabase);
      }
      await target.holdNear();
      return bytes !== undefined || feed.applied !== undefined;
    } catch (error) {
      if (error instanceof RdbError)
        throw new CliError('bad-rdb', ExitCode.failed, `the snapshot of ${this.link.name} ${error.message}`, error);
      throw error;
    }
  }

  /** Applies a batch of writes, or replaces stale keys. Returns false if there was nothing to do. */
  async advance(): Promise<boolean> {
    const { feed } = this;
    this.#fetched = this.#fetched.filter(
      ({ history, offset }) => history === feed.history && offset >= Number(feed.applied),
    );
    if (this.#fetched.length === 0 && this.stale.size + this.#staleExpiries.size > 0) await this.#fetch();
    const [next] = this.#fetched;
    if (next === undefined || next.offset !== feed.applied)
      return this.#applyWrites(next?.offset ?? Number.POSITIVE_INFINITY);
    const due = this.#fetched.filter(({ offset }) => offset === next.offset);
    this.#fetched = this.#fetched.filter(({ offset }) => offset !== next.offset);
    for (const [id, atMs] of due.flatMap(({ expiries }) => [...expiries])) {
      this.#staleExpiries.delete(id);
      if (atMs !== undefined)
        this.#writes.push({
          words: ['pexpireat', id.slice(1), this.#keys.target.deadlines.set(id, undefined, atMs)],
          written: [id],
        });
    }
    await this.#flush();
    await this.#replace(due.flatMap(({ keys }) => [...keys]));
    return true;
  }

  async #fetch(): Promise<void> {
    const { control, isCluster } = this.link;
    const { selection, nowMs } = this.#keys.options;
    if (control === undefined) return;
    const whole = new Set(firstOf(this.stale.keys(), KEYS_PER_FETCH));
    const ids = [...new Set([...whole, ...firstOf(this.#staleExpiries.keys(), EXPIRIES_PER_FETCH)])];
    const fetched = await fetchKeys(control, ids, {
      needsValue: (id) => whole.has(id),
      isCluster,
      nowMs,
      databaseOf: (target) => selection.sourceOf(target),
    }).catch((error: unknown) => (error instanceof SourceError ? [] : Promise.reject(error)));
    this.#fetchRefusal = typeof fetched === 'string' ? fetched : undefined;
    if (typeof fetched !== 'string') this.#fetched = fetched.filter(({ history }) => history === this.feed.history);
    else if (/^(NOPERM|ERR)/.test(fetched)) {
      const reason = `the source does not let single keys be copied (${fetched}); allow it with ACL SETUSER ${control.address.username ?? 'default'} ${FETCH_RIGHTS}`;
      if (this.#unrepeated !== undefined)
        throw unfollowable(this.#unrepeated, `MemDB cannot repeat it here, and ${reason}`);
      this.#keys.options.onNote(`all keys are copied anew, since ${reason}`);
      this.#keys.doubtful.clear();
      this.link.restart();
    }
  }

  async #replace(keys: readonly (readonly [id: string, Iterable<EntryOrRejection>])[]): Promise<void> {
    const { target } = this.#keys;
    const since = new Map(keys.map(([id]) => [id, this.stale.get(id) ?? 0]));
    const absent: string[] = [];
    try {
      for (const [id, lines] of keys) {
        this.stale.delete(id);
        this.#staleExpiries.delete(id);
        let exists = false;
        for (const line of lines) {
          exists = 'entry' in line;
          await this.#keys.store(line, this);
        }
        if (!exists) absent.push(id);
      }
      await this.#keys.remove(absent);
      await target.settle();
      this.#keys.counts.recopied += keys.length;
    } catch (error) {
      if (!isPassing(error)) throw error;
      await target.abandonKeys();
      for (const [id, sinceMs] of since) this.markStale(id, sinceMs);
    }
  }

  async #applyWrites(limit: number): Promise<boolean> {
    const { feed, link } = this;
    const start = Number(feed.applied);
    let [end, words, isAsked] = [start, 0, false];
    for (let unit = feed.peek(); unit !== undefined && unit.end <= limit; unit = feed.peek()) {
      const isFull = this.#writes.length >= BATCH_WRITES || end - start >= BATCH_BYTES || words >= BATCH_WORDS;
      if (isFull || !(await this.#take(unit))) break;
      for (const { args } of unit.commands) words += args.length;
      isAsked ||= unit.commands[0]?.name === 'replconf';
      end = unit.end;
      feed.skip();
    }
    await this.#flush();
    feed.applied = end;
    if (isAsked) link.acknowledge();
    return end > start;
  }

  async #flush(): Promise<void> {
    const writes = this.#writes;
    this.#writes = [];
    await this.#keys.target.apply(writes);
  }

  /** Returns false, and does nothing, if it needs the source and cannot reach it, or if the feed is given up. */
  async #take({ commands: all }: Unit): Promise<boolean> {
    const commands = all.filter(({ name }) => this.#wholesale.has(name) || mayWrite(name)).flatMap(simplified);
    const keys: (CommandKeys | undefined)[] = [];
    for (const command of commands) {
      const isListed = this.#wholesale.has(command.name) || keysInTwoDatabases(command) !== undefined;
      const known = isListed || !this.#isRead(command.database) ? NO_KEYS : keysOfCommand(command.name, command.args);
      keys.push(known ?? (await this.#askKeys(command)));
    }
    if (keys.includes(undefined)) return false;
    const first = this.#writes.length;
    for (const [at, command] of commands.entries()) {
      const context = this.#translationOf(command, first);
      const runWholesale = this.#wholesale.get(command.name);
      if (runWholesale !== undefined) await this.#flush().then(() => runWholesale(command));
      else markStale(context, keysInTwoDatabases(command) ?? []);
      const halves = await this.#halvesOfMove(command, context);
      if (halves === undefined) translate(command, keys[at] ?? NO_KEYS, context);
      else for (const half of halves) translate(half, { written: [half.args[0]], read: [] }, context);
    }
    this.#keys.counts.writes += commands.length;
    return this.link.feed === this.feed;
  }

  /**
   * A move between two lists that no single operation reaches, as a pop and a push. Finding the element costs a round trip, so
   * short lists are rather copied anew.
   */
  async #halvesOfMove(command: SourceCommand, context: Translation): Promise<SourceCommand[] | undefined> {
    if (command.name !== 'lmove') return undefined;
    const keys = this.#keys;
    const { database, args } = command;
    const [from, to] = args.slice(0, 2).map((key) => idIn(context, database, key));
    if (from === undefined || from === to) return undefined;
    const [popped, pushed] = args.slice(2).map((end) => textOf(end)[0].toLowerCase());
    const pop = { database, name: `${popped}pop`, args: [args[0]] };
    if (to === undefined) return [pop];
    if (isAtomicDatabase(from.charCodeAt(0)) || !(keys.isLarge(from) || keys.isLarge(to))) return undefined;
    await this.#flush();
    const element = this.stale.has(from) ? undefined : await keys.target.elementAt(from, popped === 'l' ? 0 : -1);
    if (element !== undefined) return [pop, { database, name: `${pushed}push`, args: [args[1], element] }];
    context.onStale(to);
    return [pop];
  }

  #isRead(database: number): boolean {
    return this.#keys.options.selection.targetOf(database) !== undefined;
  }

  async #askKeys(command: SourceCommand): Promise<CommandKeys | undefined> {
    if (command.name.startsWith('eval'))
      throw unfollowable(
        command,
        'it sends scripts in the place of their effects. Change that with CONFIG SET lua-replicate-commands yes',
      );
    const { control } = this.link;
    const written = await (control && this.#sourceKeys.of(command, control))?.catch((error: unknown) =>
      error instanceof SourceError ? undefined : Promise.reject(error),
    );
    // The commands of modules have a dot in their names.
    if (written?.length === 0 && !(command.name.includes('.') && this.#keys.options.skipsOtherTypes))
      throw unfollowable(command, 'MemDB lacks it, and it names no key. If it is of a module, pass --skip-other-types');
    return written && { written, read: [] };
  }

  #translationOf(command: SourceCommand, first: number): Translation {
    const keys = this.#keys;
    const { selection, nowMs } = keys.options;
    return {
      selection,
      nowMs,
      deadlines: keys.target.deadlines,
      isKnown: (id) => keys.isKnown(id),
      setKnown: (id, isKnown) => keys.setOwner(id, isKnown ? this : undefined),
      ranAtMs: () => (nowMs() - this.link.syncedAtMs < RECENT_MS ? nowMs() : undefined),
      onStaleExpiry: (id) => {
        if (!this.#staleExpiries.has(id) && !keys.isUnstored(id)) this.#staleExpiries.set(id, this.link.syncedAtMs);
      },
      hasStaleExpiry: (id) => this.#staleExpiries.has(id),
      onWrite: (write) => {
        // No expiry makes a key storable.
        if (write.words[0] === 'pexpireat' && keys.isUnstored(write.written[0])) return;
        if (write.written.some((id) => keys.isUnstored(id))) for (const id of write.written) this.markStale(id);
        else this.#writes.push({ ...write, isJoined: this.#writes.length > first });
      },
      onStale: (id) => {
        if (keys.isOfOtherType(id) && !isKnownCommand(command.name)) return;
        this.#unrepeated = command;
        keys.noteOnce(`MemDB cannot repeat ${command.name.toUpperCase()} exactly here, so its keys are copied anew`);
        keys.setOwner(id, this);
        this.markStale(id);
      },
    };
  }

  /** What to do for the commands that concern more than some keys. The writes before them are applied first. */
  readonly #wholesale: ReadonlyMap<string, (command: SourceCommand) => unknown> = new Map(
    Object.entries({
      flushall: () => this.#keys.removeWhere((_, owner) => owner === this),
      flushdb: ({ database }: SourceCommand) => {
        const target = this.#keys.options.selection.targetOf(database);
        return this.#keys.removeWhere((id, owner) => owner === this && id.charCodeAt(0) === target);
      },
      swapdb: ({ args }: SourceCommand) => {
        if (!args.some((word) => this.#isRead(Number(textOf(word))))) return;
        this.#keys.options.onNote('the source has swapped two databases, so all keys are copied anew');
        this.link.restart();
      },
      function: ({ args }: SourceCommand) => this.#keys.libraries.follow(args, this),
      'restore-asking': () => Promise.reject(new SlotsMoved()),
      cluster: () => Promise.reject(new SlotsMoved()),
    }),
  );
}

function mayWrite(name: string): boolean {
  const command = findCommand(name);
  return command === undefined ? name !== 'replconf' : command.isWrite || command.script !== undefined;
}

const NO_KEYS: CommandKeys = { written: [], read: [] };
