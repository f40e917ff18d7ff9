import type { Random } from '../../ports/random.js';
import type { Counter, Telemetry } from '../../ports/telemetry.js';
import type { Timers } from '../../ports/timers.js';
import type { Script, ScriptCall, ScriptView } from '../commands/scripts.js';
import { compileLua } from './lua-program.js';
import { type CompiledScript, type Lua, type RedisCall, type ScriptRequest, toScript } from './script.js';
import { ScriptMachine } from './script-machine.js';
import { type Attempt, ScriptQueue } from './script-queue.js';
import { MAIN_THREAD_STEPS_MAX, STEP_COSTS } from './steps.js';

/** Limit for all compiled scripts together. A short one takes 40 kB. */
const COMPILED_BYTES_MAX: number = 16 * 1024 * 1024;
/** Maximum number of calls that send a slow script straight to the worker before the main thread tries it again. */
const SKIPS_MAX = 256;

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
  /** The value of `skipsLeft` after the next abandoned attempt. */
  readonly skipsNext: number;
}

/** The machine of the main thread. A script leaves no state in it, so all nodes of a process share it. */
let machine: ScriptMachine | undefined;

/** In the main thread, Lua's memory may not grow beyond its initial size. */
function refuseGrowth(): never {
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
  /** By SHA-1, oldest first. */
  readonly #compiled: Map<string, CompiledScript> = new Map();
  readonly #called: WeakSet<Script> = new WeakSet();
  readonly #slow: WeakMap<Script, Backoff> = new WeakMap();
  #compiledBytes = 0;
  /** The steps of all scripts since the last pause. */
  #steps = 0;
  /** Scripts that wait for the end of a pause, which lasts until the event loop has had a turn. */
  #paused: (() => void)[] = [];

  constructor(options: RunnerOptions) {
    this.#options = options;
    this.#queue = new ScriptQueue(options.lua, options.timers);
    this.#inThread = options.telemetry.counter('redis_slow_scripts_total', 'Lua scripts that needed a thread.');
  }

  get isPaused(): boolean {
    return this.#steps >= MAIN_THREAD_STEPS_MAX;
  }

  /** Without a `call` the script is only compiled. */
  run<View extends ScriptView>(
    script: Script,
    call: ScriptCall | undefined,
    open: () => View,
  ): Attempt<View> | Promise<Attempt<View>> {
    if (this.isPaused) return this.#afterPause(script, call, open);
    const { random } = this.#options;
    const seed = random.uint32() * 2 ** 16 + (random.uint32() >>> 16);
    const compiled = this.#compiled.get(script.sha);
    // Cache the compiled script only from its second call: some programs inline their data and never repeat one.
    const wantsCompiled = compiled === undefined && (call === undefined || this.#called.has(script));
    if (compiled === undefined) this.#called.add(script);
    const request = { script: compiled ?? script, call, seed, wantsCompiled };
    const slowness = this.#slow.get(script);
    if (slowness !== undefined && slowness.skipsLeft-- > 0) return this.#runInThread(request, open);
    const attempt = this.#tryInMainThread(request, open());
    if (attempt === undefined) {
      // One call with unusual data should not slow down the next.
      const skipsLeft = slowness?.skipsNext ?? 0;
      this.#slow.set(script, { skipsLeft, skipsNext: Math.min(2 * skipsLeft + 1, SKIPS_MAX) });
      return this.#runInThread(request, open);
    }
    if (slowness !== undefined) this.#slow.delete(script);
    this.#cacheCompiled(attempt.result.compiled);
    return attempt;
  }

  forgetAll(): void {
    this.#compiled.clear();
    this.#compiledBytes = 0;
  }

  /** Ends the thread. Waiting scripts are never answered. */
  stop(): void {
    this.#paused = [];
    this.#queue.stop();
  }

  #tryInMainThread<View extends ScriptView>(request: ScriptRequest, view: View): Attempt<View> | undefined {
    const { lua } = this.#options;
    const allowed = lua.mainThreadSteps ?? MAIN_THREAD_STEPS_MAX;
    try {
      machine ??= new ScriptMachine(compileLua(lua.read()), refuseGrowth);
      const running = machine;
      const command = ({ words, isReadOnly, version }: RedisCall) => {
        const { work } = view;
        const reply = view.call(words, isReadOnly);
        running.spend((view.work - work) * STEP_COSTS.copiedByte);
        return toScript(reply, version);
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

  async #runInThread<View extends ScriptView>(request: ScriptRequest, open: () => View): Promise<Attempt<View>> {
    this.#inThread.value++;
    const attempt = await this.#queue.run({ ...request, wantsCompiled: true }, open);
    this.#cacheCompiled(attempt.result.compiled);
    return attempt;
  }

  /** Charges steps to this turn's budget, so that many scripts in a row block the node no longer than one does. */
  #chargeSteps(steps: number): void {
    this.#steps += steps;
    if (this.#steps >= MAIN_THREAD_STEPS_MAX) this.#options.timers.endOfTurn(this.#endPause);
  }

  #afterPause<View extends ScriptView>(
    script: Script,
    call: ScriptCall | undefined,
    open: () => View,
  ): Promise<Attempt<View>> {
    return new Promise((resolve) => {
      this.#paused.push(() => resolve((async () => this.run(script, call, open))()));
    });
  }

  readonly #endPause = (): void => {
    this.#steps = 0;
    let begun = 0;
    while (begun < this.#paused.length && this.#steps < MAIN_THREAD_STEPS_MAX) this.#paused[begun++]();
    this.#paused.splice(0, begun);
  };

  #cacheCompiled(compiled: CompiledScript | undefined): void {
    if (compiled === undefined || this.#compiled.has(compiled.sha)) return;
    this.#compiled.set(compiled.sha, compiled);
    this.#compiledBytes += bytesOf(compiled);
    for (const oldest of this.#compiled.values()) {
      if (this.#compiledBytes <= COMPILED_BYTES_MAX) break;
      this.#compiled.delete(oldest.sha);
      this.#compiledBytes -= bytesOf(oldest);
    }
  }
}

function bytesOf({ snapshot }: CompiledScript): number {
  return snapshot.variables.length + snapshot.heap.length;
}
