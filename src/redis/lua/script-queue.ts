import { ownCopy } from '@memdb/protocol';
import type { Thread } from '../../ports/thread.js';
import type { Timer, Timers } from '../../ports/timers.js';
import { RedisError, type Reply, Resp3Reply } from '../commands/reply.js';
import { replyValueBytes } from '../commands/reply-size.js';
import type { ScriptView } from '../commands/scripts.js';
import { STRING_BYTES_MAX } from '../commands/strings.js';
import {
  type CallValue,
  type Lua,
  type RedisCall,
  replyToLuaValue,
  type ScriptRequest,
  type ScriptResult,
} from './script.js';

/** Interval of the watchdog. A script that is running at two consecutive checks has taken too long. */
const WATCHDOG_MS = 1000;
/**
 * A `redis.call` waits while the main thread is busy, which is not the script's fault. So a script gets one more
 * watchdog interval per `COMMANDS_PER_CHECK` calls, up to a limit.
 */
const [COMMANDS_PER_CHECK, EXTRA_CHECKS_MAX] = [100, 4];
/** The idle worker thread is terminated after this many consecutive watchdog checks without a script. */
const IDLE_CHECKS_MAX = 60;
/** Limit for the reply to one `redis.call`. Lua's memory could not hold much more. */
const CALL_REPLY_BYTES_MAX: number = 2 * STRING_BYTES_MAX;

const TOO_SLOW_ERROR = 'ERR the script took longer than a second, and nothing was changed';

/** The result of one execution of a script, and the private view of the data that holds its uncommitted writes. */
export interface ScriptAttempt<View> {
  readonly result: ScriptResult;
  readonly view: View;
}

interface QueuedScript {
  readonly request: ScriptRequest;
  readonly open: () => ScriptView;
  readonly resolve: (attempt: ScriptAttempt<never>) => void;
  readonly reject: (error: RedisError) => void;
}

/**
 * Queues slow scripts for a worker thread, which is started on demand. If a script crashes the thread or
 * runs too long, only that script fails; the ones behind it go to a new thread.
 */
export class ScriptQueue {
  readonly #lua: Lua;
  readonly #timers: Timers;
  /**
   * The scripts queued for the worker thread. The first is running, so any `redis.call` from the thread belongs to it.
   */
  #waiting: QueuedScript[] = [];
  #view: ScriptView | undefined;
  #thread: Thread<ScriptRequest> | undefined;
  #isReady = false;
  #timer: Timer | undefined;
  /** Ends the running script, if its call has a timeout. */
  #timeout: Timer | undefined;
  /** The number of watchdog checks since the current script started. */
  #checks = 0;
  #commands = 0;
  #idleChecks = 0;

  constructor(lua: Lua, timers: Timers) {
    this.#lua = lua;
    this.#timers = timers;
  }

  run<View extends ScriptView>(request: ScriptRequest, open: () => View): Promise<ScriptAttempt<View>> {
    return new Promise((resolve, reject) => {
      if (this.#waiting.push({ request, open, resolve, reject }) === 1) this.#sendNextScriptToThread();
    });
  }

  /** Terminates the script worker thread. Scripts that are still queued never get a reply. */
  stop(): void {
    this.#waiting = [];
    this.#restartTimeout();
    this.#stopThread();
  }

  #sendNextScriptToThread(): void {
    const first = this.#waiting.at(0);
    this.#view = undefined;
    this.#checks = 0;
    this.#commands = 0;
    this.#restartTimeout();
    if (first === undefined) return;
    try {
      this.#view = first.open();
      this.#thread ??= this.#startThread();
      this.#thread.post(first.request);
    } catch (error) {
      // Deferred to avoid deep recursion, since all queued scripts may fail in the same way.
      this.#timers.endOfTurn(() => this.#waiting[0] === first && this.#onThreadFailed(error as Error));
    }
  }

  #startThread(): Thread<ScriptRequest> {
    const thread = this.#lua.startThread({
      onReady: () => {
        this.#isReady = true;
      },
      onQuery: (command) => this.#runRedisCall(command),
      onReply: (result) => {
        this.#idleChecks = 0;
        this.#waiting.shift()?.resolve({ result, view: this.#view as never });
        this.#sendNextScriptToThread();
      },
      onFailed: (error) => this.#onThreadFailed(error),
    });
    this.#scheduleWatchdog();
    return thread;
  }

  #runRedisCall({ words, isReadOnly, version }: RedisCall): CallValue {
    this.#commands++;
    const reply = (this.#view as ScriptView).call(words, isReadOnly);
    return replyValueBytes(reply) > CALL_REPLY_BYTES_MAX
      ? { err: 'ERR this value is too long' }
      : replyToLuaValue(detachFromLargeBuffers(reply), version);
  }

  #stopThread(): void {
    if (this.#timer !== undefined) this.#timers.stop(this.#timer);
    this.#thread?.end();
    this.#thread = undefined;
    this.#isReady = false;
    this.#idleChecks = 0;
  }

  #onThreadFailed({ message }: Error): void {
    this.#failScriptAndReplaceThread(`ERR the script ended its thread, and nothing was changed: ${message}`);
  }

  /** Fails the running script and replaces the thread. */
  #failScriptAndReplaceThread(message: string): void {
    this.#stopThread();
    this.#waiting.shift()?.reject(new RedisError(message));
    this.#sendNextScriptToThread();
  }

  /** A thread that is still starting is left to the watchdog, or on a busy machine none might ever get ready. */
  #restartTimeout(): void {
    if (this.#timeout !== undefined) this.#timers.stop(this.#timeout);
    this.#timeout = undefined;
    const timeoutMs = this.#waiting.at(0)?.request.call?.timeoutMs;
    if (timeoutMs === undefined) return;
    this.#timeout = this.#timers.start(Math.max(WATCHDOG_MS, timeoutMs), () => {
      if (this.#isReady) this.#failScriptAndReplaceThread(TOO_SLOW_ERROR);
    });
  }

  #scheduleWatchdog(): void {
    this.#timer = this.#timers.start(WATCHDOG_MS, () => this.#runWatchdog());
  }

  #runWatchdog(): void {
    const [first] = this.#waiting;
    const checksMax = 1 + Math.min(Math.floor(this.#commands / COMMANDS_PER_CHECK), EXTRA_CHECKS_MAX);
    if (this.#isReady && first !== undefined && ++this.#checks > checksMax) {
      this.#failScriptAndReplaceThread(TOO_SLOW_ERROR);
      return;
    }
    this.#idleChecks = first === undefined ? this.#idleChecks + 1 : 0;
    if (this.#idleChecks === IDLE_CHECKS_MAX) this.#stopThread();
    else this.#scheduleWatchdog();
  }
}

/** Copies values that are small views of a large buffer, since posting a view to a thread clones its whole buffer. */
function detachFromLargeBuffers(reply: Reply): Reply {
  if (Array.isArray(reply)) return reply.map(detachFromLargeBuffers);
  if (reply instanceof Resp3Reply && Array.isArray(reply.value.plain))
    return new Resp3Reply({
      ...reply.value,
      plain: reply.value.plain.map(detachFromLargeBuffers),
    } as Resp3Reply['value']);
  const isSmallPart = reply instanceof Uint8Array && reply.length < reply.buffer.byteLength / 2;
  return isSmallPart ? ownCopy(reply, 0, reply.length) : reply;
}
