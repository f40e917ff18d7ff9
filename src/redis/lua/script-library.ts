import { createHash } from 'node:crypto';
import type { KeyContent } from '../../model/apply-change.js';
import type { Random } from '../../ports/random.js';
import type { LogLevel, Telemetry } from '../../ports/telemetry.js';
import type { Looked } from '../commands/plan.js';
import { RedisError } from '../commands/reply.js';
import type { Script, ScriptCall, Scripts } from '../commands/scripts.js';
import { fromScript, type ScriptLog, type ScriptRequest, type ScriptResult } from './script.js';
import type { ScriptQueue } from './script-queue.js';

/** Limit for the source of all cached scripts together. */
const KEPT_BYTES_MAX: number = 16 * 1024 * 1024;
/** Indexed by the level that a script passes to `redis.log`. */
const LOG_LEVELS: readonly LogLevel[] = ['debug', 'debug', 'info', 'warn'];

/** The node's cache of scripts: clients send a script once, and then its SHA-1. Evicts the least recently used. */
export class ScriptLibrary implements Scripts {
  readonly #queue: ScriptQueue;
  readonly #telemetry: Telemetry;
  readonly #random: Random;
  readonly #share: ((source: Uint8Array) => Promise<void>) | undefined;
  /** In order of use, most recent last. */
  readonly #kept: Map<string, Script> = new Map();
  /** Whether a script compiles, once the thread has tried. */
  readonly #validity: WeakMap<Script, boolean> = new WeakMap();
  #keptBytes = 0;

  /** `share` passes a loaded script to the other processes behind the port, since its client may reach any next. */
  constructor(queue: ScriptQueue, telemetry: Telemetry, random: Random, share?: (source: Uint8Array) => Promise<void>) {
    this.#share = share;
    this.#queue = queue;
    this.#random = random;
    this.#telemetry = telemetry;
  }

  add(source: Uint8Array): Script {
    const sha = createHash('sha1').update(source).digest('hex');
    const known = this.find(sha);
    if (known !== undefined) return known;
    const script = { source, sha };
    this.#kept.set(sha, script);
    this.#keptBytes += source.length;
    for (const oldest of this.#kept.values()) {
      if (this.#keptBytes <= KEPT_BYTES_MAX) break;
      this.#forget(oldest);
    }
    return script;
  }

  find(sha: string): Script | undefined {
    const script = this.#kept.get(sha);
    if (script === undefined) return undefined;
    this.#kept.delete(sha);
    this.#kept.set(sha, script);
    return script;
  }

  forgetAll(): void {
    this.#kept.clear();
    this.#keptBytes = 0;
  }

  async isValid(script: Script): Promise<boolean> {
    return this.#validity.get(script) ?? (await this.#compile(script)).isValid;
  }

  async compile(script: Script): Promise<void> {
    const { reply } = await this.#compile(script);
    const answer = fromScript(reply);
    if (answer instanceof RedisError) throw answer;
    await this.#share?.(script.source);
  }

  async run(script: Script, call: ScriptCall, content: KeyContent | undefined): Promise<Looked> {
    const seed = this.#random.uint32() * 2 ** 16 + (this.#random.uint32() >>> 16);
    const { reply, next, logs } = await this.#ask({ script, call, content, seed });
    for (const line of logs) this.#log(script.sha, line);
    return { reply: fromScript(reply), ...(next && { next }) };
  }

  #compile(script: Script): Promise<ScriptResult> {
    return this.#ask({ script, call: undefined, content: undefined, seed: 0 });
  }

  async #ask(request: ScriptRequest): Promise<ScriptResult> {
    const result = await this.#queue.run(request);
    this.#validity.set(request.script, result.isValid);
    if (!result.isValid) this.#forget(request.script);
    return result;
  }

  #forget({ sha, source }: Script): void {
    if (this.#kept.delete(sha)) this.#keptBytes -= source.length;
  }

  #log(script: string, { level, message }: ScriptLog): void {
    this.#telemetry.log(LOG_LEVELS[level] ?? 'info', 'script', { script, message });
  }
}
