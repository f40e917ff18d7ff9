import type { Random } from '../../ports/random.js';
import type { Counter, Telemetry } from '../../ports/telemetry.js';
import type { Timers } from '../../ports/timers.js';
import type { Script, ScriptCall, ScriptView } from '../commands/scripts.js';
import { compileLua } from './lua-program.js';
import { type CompiledScript, type Lua, type RedisCall, replyToLuaValue, type ScriptRequest } from './script.js';
import { ScriptMachine } from './script-machine.js';
import { type ScriptAttempt, ScriptQueue } from './script-queue.js';
import { MAIN_THREAD_STEPS_MAX, STEP_COSTS } from './steps.js';

/** Limit for all compiled scripts together. A short one takes 40 kB. */
const COMPILED_BYTES_MAX: number = 16 * 1024 * 1024;
/**
 * Backoff limit: a slow script goes straight to the worker thread for at most this many calls in a row, before it is
 * tried in the main thread again.
 */
const MAIN_THREAD_SKIPS_MAX = 256;

/**
 * The steps of one event loop iteration after which no script runs within a Paxos round. It is above the limit for
 * other scripts, since the rest of the round's operations would wait for a sync.
 */
const ROUND_STEPS_MAX: number = 5 * MAIN_THREAD_STEPS_MAX;

export interface RunnerOptions {
  readonly lua: Lua;
  readonly timers: Timers;
  readonly random: Random;
  readonly telemetry: Telemetry;
}

/** Backoff state of a script whose last attempt in the main thread was abandoned. */
interface Backoff {
  /** How many more calls go straight to the worker thread. */
  skipsLeft: number;
  /** How many calls will go straight to the worker thread if the next attempt in the main thread is abandoned too. */
  readonly skipsNext: number;
}

/** The main thread's Lua interpreter. Scripts leave no state in it, so all nodes of a process share it. */
let machine: ScriptMachine | undefined;

/** In the main thread, Lua's memory may not grow beyond its initial size. */
function refuseMemoryGrowth(): never {
  throw new RangeError('the script needs more memory');
}

/**
 * Decides where and when a script runs. It is first tried at once, in the main thread, with a budget of steps. If it
 * needs more, or fails in any way but a Lua error, that attempt is abandoned and the script restarts in a worker.
 */
export class ScriptRunner {
  readonly #options: RunnerOptions;
  readonly #queue: ScriptQueue;
  readonly #inThread: Counter;
  /** The cache of compiled scripts by SHA-1, oldest first. */
  readonly #compiled: Map<string, CompiledScript> = new Map();
  readonly #called: WeakSet<Script> = new WeakSet();
  readonly #slow: WeakMap<Script, Backoff> = new WeakMap();
  #compiledBytes = 0;
  /** Execution steps that scripts have used in the main thread since they last yielded to the event loop. */
  #steps = 0;
  /** Scripts that wait for the next event loop iteration, because the main thread's execution budget is used up. */
  #paused: (() => void)[] = [];

  constructor(options: RunnerOptions) {
    this.#options = options;
    this.#queue = new ScriptQueue(options.lua, options.timers);
    this.#inThread = options.telemetry.counter('redis_slow_scripts_total', 'Lua scripts that needed a thread.');
  }

  get isPaused(): boolean {
    return this.#steps >= MAIN_THREAD_STEPS_MAX;
  }

  /** Runs a script in the main thread, or in the worker thread if it is slow. Without a `call` it is only compiled. */
  run<View extends ScriptView>(
    script: Script,
    call: ScriptCall | undefined,
    open: () => View,
  ): ScriptAttempt<View> | Promise<ScriptAttempt<View>> {
    if (this.isPaused) return this.#runAfterYield(script, call, open);
    const request = this.#requestOf(script, call);
    const attempt = this.#runIfQuick(script, request, open);
    if (attempt !== undefined) return attempt;
    (this.#slow.get(script) as Backoff).skipsLeft--;
    return this.#runInWorkerThread(request, open);
  }

  /** Runs a script only if it ends at once in the main thread. */
  runNow<View extends ScriptView>(script: Script, call: ScriptCall, open: () => View): ScriptAttempt<View> | undefined {
    return this.#steps >= ROUND_STEPS_MAX ? undefined : this.#runIfQuick(script, this.#requestOf(script, call), open);
  }

  #requestOf(script: Script, call: ScriptCall | undefined): ScriptRequest {
    const { random } = this.#options;
    const seed = random.uint32() * 2 ** 16 + (random.uint32() >>> 16);
    const compiled = this.#compiled.get(script.sha);
    // Cache the compiled script only from its second call: some programs inline their data and never repeat one.
    const wantsCompiled = compiled === undefined && (call === undefined || this.#called.has(script));
    if (compiled === undefined) this.#called.add(script);
    return { script: compiled ?? script, call, seed, wantsCompiled };
  }

  /** If it returns undefined, the script's `Backoff` counts this call. */
  #runIfQuick<View extends ScriptView>(
    script: Script,
    request: ScriptRequest,
    open: () => View,
  ): ScriptAttempt<View> | undefined {
    const slowness = this.#slow.get(script);
    if (slowness !== undefined && slowness.skipsLeft > 0) return undefined;
    const attempt = this.#tryInMainThread(request, open());
    if (attempt === undefined) {
      // One call with unusual data should not slow down the next.
      const skips = slowness?.skipsNext ?? 0;
      this.#slow.set(script, { skipsLeft: skips + 1, skipsNext: Math.min(2 * skips + 1, MAIN_THREAD_SKIPS_MAX) });
      return undefined;
    }
    if (slowness !== undefined) this.#slow.delete(script);
    this.#cacheCompiled(attempt.result.compiled);
    return attempt;
  }

  forgetAll(): void {
    this.#compiled.clear();
    this.#compiledBytes = 0;
  }

  /** Terminates the script worker thread. Scripts that are still queued never get a reply. */
  stop(): void {
    this.#paused = [];
    this.#queue.stop();
  }

  #tryInMainThread<View extends ScriptView>(request: ScriptRequest, view: View): ScriptAttempt<View> | undefined {
    const { lua } = this.#options;
    const allowed = lua.mainThreadSteps ?? MAIN_THREAD_STEPS_MAX;
    try {
      machine ??= new ScriptMachine(compileLua(lua.read()), refuseMemoryGrowth);
      const running = machine;
      const command = ({ words, isReadOnly, version }: RedisCall) => {
        const { work } = view;
        const reply = view.call(words, isReadOnly);
        running.spend((view.work - work) * STEP_COSTS.copiedByte);
        return replyToLuaValue(reply, version);
      };
      const result = running.run(request, command, allowed);
      this.#chargeSteps(allowed - running.stepsLeft);
      return { result, view };
    } catch {
      // If the cause is not the budget, the worker thread hits the same error and reports it.
      this.#chargeSteps(allowed);
      return undefined;
    }
  }

  async #runInWorkerThread<View extends ScriptView>(
    request: ScriptRequest,
    open: () => View,
  ): Promise<ScriptAttempt<View>> {
    this.#inThread.value++;
    const attempt = await this.#queue.run({ ...request, wantsCompiled: true }, open);
    this.#cacheCompiled(attempt.result.compiled);
    return attempt;
  }

  /**
   * Adds execution steps to the total of all scripts. At the limit, further scripts wait for the next event loop
   * iteration, so that many short scripts cannot block the node.
   */
  #chargeSteps(steps: number): void {
    const wasPaused = this.isPaused;
    this.#steps += steps;
    if (this.isPaused && !wasPaused) this.#options.timers.endOfTurn(this.#resumeWaitingScripts);
  }

  #runAfterYield<View extends ScriptView>(
    script: Script,
    call: ScriptCall | undefined,
    open: () => View,
  ): Promise<ScriptAttempt<View>> {
    return new Promise((resolve) => {
      this.#paused.push(() => resolve((async () => this.run(script, call, open))()));
    });
  }

  readonly #resumeWaitingScripts = (): void => {
    this.#steps = 0;
    let begun = 0;
    while (begun < this.#paused.length && this.#steps < MAIN_THREAD_STEPS_MAX) this.#paused[begun++]();
    this.#paused.splice(0, begun);
  };

  #cacheCompiled(compiled: CompiledScript | undefined): void {
    if (compiled === undefined || this.#compiled.has(compiled.sha)) return;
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
