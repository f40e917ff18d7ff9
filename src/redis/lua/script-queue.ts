import type { StartThread, Thread } from '../../ports/thread.js';
import type { Timer, Timers } from '../../ports/timers.js';
import { RedisError } from '../commands/reply.js';
import type { ScriptRequest, ScriptResult } from './script.js';

/** Interval of the watchdog. A script that is running at two consecutive checks has taken too long. */
const LOOK_MS = 1000;
/** The thread ends after this many consecutive checks without a script. */
const IDLE_LOOKS_MAX = 60;

interface Waiting {
  readonly request: ScriptRequest;
  readonly resolve: (result: ScriptResult) => void;
  readonly reject: (error: RedisError) => void;
}

/**
 * The queue of the thread that runs scripts, which starts with the first script. If a script crashes the thread or
 * runs too long, only that script fails; the ones behind it go to a new thread.
 */
export class ScriptQueue {
  readonly #startThread: StartThread<ScriptRequest, ScriptResult>;
  readonly #timers: Timers;
  /** The first one is under way. */
  #waiting: Waiting[] = [];
  #thread: Thread<ScriptRequest> | undefined;
  #isReady = false;
  #timer: Timer | undefined;
  /** The script that was running at the last check. */
  #seen: Waiting | undefined;
  #idleLooks = 0;

  constructor(startThread: StartThread<ScriptRequest, ScriptResult>, timers: Timers) {
    this.#startThread = startThread;
    this.#timers = timers;
  }

  run(request: ScriptRequest): Promise<ScriptResult> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ request, resolve, reject });
      if (this.#thread === undefined) this.#start();
      else this.#thread.post(request);
    });
  }

  /** Ends the thread. Waiting scripts are never answered. */
  stop(): void {
    this.#waiting = [];
    this.#end();
  }

  /** Starts a thread and sends it all waiting scripts. */
  #start(): void {
    const thread = this.#startThread({
      onReady: () => {
        this.#isReady = true;
      },
      onReply: (result) => this.#waiting.shift()?.resolve(result),
      onFailed: ({ message }) => this.#giveUp(`ERR the script ended its thread, and nothing was changed: ${message}`),
    });
    this.#thread = thread;
    for (const { request } of this.#waiting) thread.post(request);
    this.#lookLater();
  }

  #end(): void {
    if (this.#timer !== undefined) this.#timers.stop(this.#timer);
    this.#thread?.end();
    this.#thread = undefined;
    this.#isReady = false;
    this.#seen = undefined;
    this.#idleLooks = 0;
  }

  /** Fails the running script and replaces the thread. */
  #giveUp(message: string): void {
    this.#end();
    this.#waiting.shift()?.reject(new RedisError(message));
    if (this.#waiting.length > 0) this.#start();
  }

  #lookLater(): void {
    this.#timer = this.#timers.start(LOOK_MS, () => this.#look());
  }

  #look(): void {
    const [first] = this.#waiting;
    if (this.#isReady && first !== undefined && first === this.#seen) {
      this.#giveUp('ERR the script took longer than a second, and nothing was changed');
      return;
    }
    this.#seen = this.#isReady ? first : undefined;
    this.#idleLooks = first === undefined ? this.#idleLooks + 1 : 0;
    if (this.#idleLooks === IDLE_LOOKS_MAX) this.#end();
    else this.#lookLater();
  }
}
