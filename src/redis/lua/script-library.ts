import { createHash } from 'node:crypto';
import { textBytes } from '@memdb/protocol';
import { TOO_LONG, type Work } from '../../collections/work.js';
import type { LoadedSource } from '../../model/script-sources.js';
import type { Random } from '../../ports/random.js';
import type { LogLevel } from '../../ports/telemetry.js';
import { RedisError, type Reply } from '../commands/core/reply.js';
import type { CallFromScript, Script, ScriptCall, Scripts } from '../commands/core/scripts.js';
import { FUEL_UNLIMITED } from './fuel.js';
import { bytesOfScript, LOADED_BYTES_MAX, LoadedScripts } from './loaded-scripts.js';
import { compileLua } from './lua-program.js';
import type { CompiledScript, ScriptResult } from './script.js';
import { ScriptMachine } from './script-machine.js';

/** Limit for the recently used scripts together. */
const CACHE_BYTES_MAX: number = 16 * 1024 * 1024;
/** Limit for all compiled scripts together. A short one takes 40 kB. */
const COMPILED_BYTES_MAX: number = 16 * 1024 * 1024;
/** Maps the level (0 to 3) that a script passes to `redis.log` to MemDB's log level. */
const LOG_LEVELS: readonly LogLevel[] = ['debug', 'debug', 'info', 'warn'];
/** Before the SHA-1 of a library, since the same source means something else as a script. */
const LIBRARY_MARK = 'library-';
const RECENT_SLOTS = 256;
/** A script gets this further fuel until it is cached compiled, or a long source would always need a thread. */
const [COMPILE_FUEL_PER_BYTE, COMPILE_FUEL_MAX] = [40, 10_000_000];

export interface LibraryOptions {
  readonly machine: () => ScriptMachine;
  readonly random: Pick<Random, 'uint32'>;
  readonly log: (level: LogLevel, fields: { readonly script: string; readonly message: string }) => void;
  readonly share?: ((script: LoadedSource) => Promise<void>) | undefined;
  /** Returns the source of a script that is not cached here. */
  readonly findElsewhere?: (sha: string) => string | undefined;
}

/** Scripts leave no state in an interpreter, so all nodes of a process share one. */
let sharedMachine: ScriptMachine | undefined;

/** The main thread's interpreter. A script that needs more memory than that has at first is long. */
export function mainThreadMachine(lua: { read(): Uint8Array }): ScriptMachine {
  sharedMachine ??= new ScriptMachine(compileLua(lua.read()), () => {
    throw TOO_LONG;
  });
  return sharedMachine;
}

/** A thread's cache of scripts: clients send a script once, and then its SHA-1. It has the loaded and the recently used ones. */
export class ScriptLibrary implements Scripts {
  /** How often `find` has found nothing. */
  misses = 0;
  flushes = 0;
  readonly #options: LibraryOptions;
  /** The cached scripts by SHA-1, least recently used first. */
  readonly #cache: Map<string, Script> = new Map();
  /** Recent scripts by the length of their source. Many clients resend it, and hashing it takes as long as running it. */
  readonly #recent: (Script | undefined)[] = new Array(RECENT_SLOTS).fill(undefined);
  /** By SHA-1, oldest first. */
  readonly #compiled: Map<string, CompiledScript> = new Map();
  readonly #called: WeakSet<Script> = new WeakSet();
  #loaded: LoadedScripts = new LoadedScripts();
  #lastUsed: Script | undefined;
  #cachedBytes = 0;
  #compiledBytes = 0;

  constructor(options: LibraryOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#cache.size + new Set(this.#loaded.shas.filter((sha) => !this.#cache.has(sha))).size;
  }

  /** Hot path. */
  add(source: string, isLibrary = false): Script {
    const slot = source.length % RECENT_SLOTS;
    const recent = this.#recent[slot];
    if (recent?.source === source && recent.isLibrary === isLibrary) return this.#markUsed(recent);
    const sha = (isLibrary ? LIBRARY_MARK : '') + createHash('sha1').update(source, 'latin1').digest('hex');
    const known = this.#cache.get(sha);
    const script = this.#markUsed(
      known ?? this.#loaded.find(sha) ?? { source, sha, isLibrary, isValid: false, hasWritten: false },
    );
    if (known === undefined) this.#cachedBytes += bytesOfScript(script);
    this.#recent[slot] = script;
    for (const oldest of this.#cache.values()) {
      if (this.#cachedBytes <= CACHE_BYTES_MAX) break;
      this.forget(oldest);
    }
    return script;
  }

  /** Hot path. */
  find(sha: string): Script | undefined {
    const script = this.#cache.get(sha) ?? this.#cache.get(sha.toLowerCase());
    if (script !== undefined) return this.#markUsed(script);
    const source = this.#loaded.find(sha.toLowerCase())?.source ?? this.#options.findElsewhere?.(sha);
    if (source === undefined) this.misses++;
    return source === undefined ? undefined : this.add(source, sha.startsWith(LIBRARY_MARK));
  }

  keep(script: Script, owner: string): void {
    this.#loaded.add(script, owner, ({ sha }, loser) => {
      const who = loser === '' ? 'the unrestricted access keys have' : `the access key ${loser} has`;
      const message = `this script may get NOSCRIPT from now on: loaded scripts exceed ${LOADED_BYTES_MAX / 2 ** 20} MiB, and ${who} loaded most. Pass values as arguments, and not in a script's text`;
      this.#options.log('warn', { script: sha, message });
    });
  }

  forget(script: Script): void {
    const { sha, source } = script;
    if (!this.#cache.delete(sha)) return;
    this.#cachedBytes -= bytesOfScript(script);
    this.#recent[source.length % RECENT_SLOTS] = undefined;
    this.#lastUsed = undefined;
  }

  forgetAll(): void {
    this.flushes++;
    for (const script of this.#cache.values()) this.forget(script);
    this.#loaded = new LoadedScripts();
    this.#compiled.clear();
    this.#compiledBytes = 0;
  }

  async share({ source }: Script, owner: string): Promise<void> {
    await this.#options.share?.({ source, owner });
  }

  /** Hot path. */
  run(script: Script, call: ScriptCall | undefined, onCall: CallFromScript, work: Work): Reply {
    const { random, log } = this.#options;
    const machine = this.#options.machine();
    const compiled = this.#compiled.get(script.sha);
    // A compiled script is cached only from its second call: some programs inline their data and never repeat one.
    const wantsCompiled = compiled === undefined && (call === undefined || this.#called.has(script));
    if (compiled === undefined) this.#called.add(script);
    const seed = random.uint32() * 2 ** 16 + (random.uint32() >>> 16);
    const request = {
      script: compiled ?? { sha: script.sha, source: textBytes(script.source), isLibrary: script.isLibrary },
      call,
      seed,
      wantsCompiled,
    };
    if (compiled === undefined) work.limit += Math.min(script.source.length * COMPILE_FUEL_PER_BYTE, COMPILE_FUEL_MAX);
    const fuel = Math.max(0, Math.min(Math.floor(work.limit - work.spent), FUEL_UNLIMITED));
    let result: ScriptResult;
    try {
      result = machine.run(request, onCall, fuel);
    } catch (error) {
      // If the cause is not the limit, the thread meets the same trap or overflow, and reports it.
      const isOfLua = error instanceof RangeError || (error as Error).name === 'RuntimeError';
      if (!isOfLua) throw error;
      if (fuel === FUEL_UNLIMITED)
        throw new RedisError(`ERR the script has crashed, and nothing was changed: ${(error as Error).message}`);
      work.spent += fuel;
      throw TOO_LONG;
    }
    work.spent += fuel - machine.fuelLeft;
    script.isValid = result.isValid;
    if (!result.isValid) this.forget(script);
    if (result.compiled !== undefined) this.#cacheCompiled(result.compiled);
    for (const { level, message } of result.logs) log(LOG_LEVELS[level] ?? 'info', { script: script.sha, message });
    return result.reply;
  }

  #markUsed(script: Script): Script {
    if (script === this.#lastUsed) return script;
    this.#cache.delete(script.sha);
    this.#cache.set(script.sha, script);
    this.#lastUsed = script;
    return script;
  }

  #cacheCompiled(compiled: CompiledScript): void {
    this.#compiled.set(compiled.sha, compiled);
    this.#compiledBytes += snapshotBytes(compiled);
    for (const oldest of this.#compiled.values()) {
      if (this.#compiledBytes <= COMPILED_BYTES_MAX) break;
      this.#compiled.delete(oldest.sha);
      this.#compiledBytes -= snapshotBytes(oldest);
    }
  }
}

function snapshotBytes({ snapshot }: CompiledScript): number {
  return snapshot.variables.length + snapshot.heap.length;
}
