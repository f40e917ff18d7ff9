import { createHash } from 'node:crypto';
import { byteText, ownCopy } from '@memdb/protocol';
import type { LogLevel } from '../../ports/telemetry.js';
import { ByteStringCache } from '../commands/recent-words.js';
import { RedisError } from '../commands/reply.js';
import type { Script, ScriptCall, ScriptOutcome, Scripts, ScriptView } from '../commands/scripts.js';
import { luaValueToReply, type ScriptResult } from './script.js';
import type { ScriptAttempt } from './script-queue.js';
import { type RunnerOptions, ScriptRunner } from './script-runner.js';

/** Limit for all cached scripts together: their source, and `ENTRY_OVERHEAD_BYTES` for each. */
const CACHE_BYTES_MAX: number = 16 * 1024 * 1024;
const ENTRY_OVERHEAD_BYTES = 256;
/** Maps the level (0 to 3) that a script passes to `redis.log` to MemDB's log level. */
const LOG_LEVELS: readonly LogLevel[] = ['debug', 'debug', 'info', 'warn'];
/** A dummy view of the database, for compiling a script without running it. */
const COMPILE_ONLY_VIEW: ScriptView = { call: () => null, work: 0 };

export interface LibraryOptions extends RunnerOptions {
  /**
   * Sends a loaded script to the server's other processes, since the client's next connection may reach any of them.
   */
  readonly shareScript?: ((source: Uint8Array) => Promise<void>) | undefined;
}

/** The node's cache of scripts: clients send a script once, and then its SHA-1. Evicts the least recently used. */
export class ScriptLibrary implements Scripts {
  readonly #options: LibraryOptions;
  readonly #runner: ScriptRunner;
  /** The cached scripts by SHA-1, least recently used first. */
  readonly #cache: Map<string, Script> = new Map();
  /** Fast lookup of recent scripts. Many clients resend the source, and hashing it takes as long as running it. */
  readonly #bySource: ByteStringCache<Script> = new ByteStringCache();
  readonly #bySha: ByteStringCache<Script> = new ByteStringCache();
  /** Caches whether each script compiles. */
  readonly #validity: WeakMap<Script, boolean> = new WeakMap();
  #lastUsed: Script | undefined;
  #cachedBytes = 0;

  constructor(options: LibraryOptions) {
    this.#options = options;
    this.#runner = new ScriptRunner(options);
  }

  get isPaused(): boolean {
    return this.#runner.isPaused;
  }

  add(source: Uint8Array): Script {
    const recent = this.#bySource.get(source);
    if (recent !== undefined) return this.#markUsed(recent);
    const sha = createHash('sha1').update(source).digest('hex');
    const known = this.#cache.get(sha);
    const script = this.#markUsed(known ?? { source: ownCopy(source, 0, source.length), sha });
    if (known === undefined) this.#cachedBytes += source.length + ENTRY_OVERHEAD_BYTES;
    this.#bySource.set(script.source, script);
    for (const oldest of this.#cache.values()) {
      if (this.#cachedBytes <= CACHE_BYTES_MAX) break;
      this.#evictScript(oldest);
    }
    return script;
  }

  find(sha: Uint8Array): Script | undefined {
    const recent = this.#bySha.get(sha);
    if (recent !== undefined) return this.#markUsed(recent);
    const script = this.#cache.get(byteText(sha).toLowerCase());
    if (script === undefined) return undefined;
    this.#bySha.set(ownCopy(sha, 0, sha.length), script);
    return this.#markUsed(script);
  }

  forgetAll(): void {
    this.#cache.clear();
    this.#cachedBytes = 0;
    this.#clearLookupCaches();
    this.#runner.forgetAll();
  }

  async isValid(script: Script): Promise<boolean> {
    return this.#validity.get(script) ?? (await this.#compile(script)).isValid;
  }

  async compile(script: Script): Promise<void> {
    const { reply } = await this.#compile(script);
    const answer = luaValueToReply(reply);
    if (answer instanceof RedisError) throw answer;
    await this.#options.shareScript?.(script.source);
  }

  run<View extends ScriptView>(
    script: Script,
    call: ScriptCall,
    open: () => View,
  ): ScriptOutcome<View> | Promise<ScriptOutcome<View>> {
    const attempt = this.#runner.run(script, call, open);
    if (attempt instanceof Promise) return attempt.then((done) => this.#outcomeOf(script, done));
    return this.#outcomeOf(script, attempt);
  }

  /** Like `run`, but returns undefined if the script would have to wait, or needs the worker thread. */
  runNow<View extends ScriptView>(script: Script, call: ScriptCall, open: () => View): ScriptOutcome<View> | undefined {
    const attempt = this.#runner.runNow(script, call, open);
    return attempt && this.#outcomeOf(script, attempt);
  }

  /** Terminates the worker thread that runs slow scripts. Scripts that are still queued never get a reply. */
  shutDown(): void {
    this.#runner.stop();
  }

  #outcomeOf<View>(script: Script, { result, view }: ScriptAttempt<View>): ScriptOutcome<View> {
    this.#recordValidity(script, result);
    for (const { level, message } of result.logs) {
      this.#options.telemetry.log(LOG_LEVELS[level] ?? 'info', 'script', { script: script.sha, message });
    }
    return { reply: luaValueToReply(result.reply), view };
  }

  async #compile(script: Script): Promise<ScriptResult> {
    const attempt = this.#runner.run(script, undefined, () => COMPILE_ONLY_VIEW);
    const { result } = attempt instanceof Promise ? await attempt : attempt;
    this.#recordValidity(script, result);
    return result;
  }

  #recordValidity(script: Script, { isValid }: ScriptResult): void {
    if (!this.#validity.has(script)) this.#validity.set(script, isValid);
    if (!isValid) this.#evictScript(script);
  }

  #markUsed(script: Script): Script {
    if (script === this.#lastUsed) return script;
    this.#cache.delete(script.sha);
    this.#cache.set(script.sha, script);
    this.#lastUsed = script;
    return script;
  }

  #evictScript({ sha, source }: Script): void {
    if (!this.#cache.delete(sha)) return;
    this.#cachedBytes -= source.length + ENTRY_OVERHEAD_BYTES;
    this.#clearLookupCaches();
  }

  #clearLookupCaches(): void {
    this.#bySource.clear();
    this.#bySha.clear();
    this.#lastUsed = undefined;
  }
}
