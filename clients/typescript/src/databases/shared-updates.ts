import { type MemDbError, NameMap, textBytes } from '@memdb/protocol';
import { ownKeyBytes } from '../calls/arguments.js';
import type { Calls } from '../calls/calls.js';
import type { CasOptions, Key, OperationOptions } from '../options.js';
import type { ClientPorts } from '../ports.js';
import { pause } from '../request/retry.js';
import { bytesOf, byteTextOf } from '../request/text.js';
import { PART_OF_CALL } from './home.js';
import type { Updates, UpdateWork } from './json-codec.js';
import type { KeyCalls } from './key-calls.js';
import { pauseAfterConflicts, TURN_MS_MAX } from './transaction-call.js';
import { Update, type UpdateRun } from './update.js';

/** Like `cas`, but the key keeps the expiry that it has at that moment. */
export type ReplaceValue = (
  key: Key,
  expected: Uint8Array,
  next: string,
  options: OperationOptions,
) => Promise<boolean>;

interface Context {
  readonly keys: Pick<KeyCalls, 'getBytes' | 'cas'>;
  readonly replace: ReplaceValue;
  readonly calls: Calls;
  readonly ports: ClientPorts;
}

/** The updates of one key that are in no round. */
interface Line {
  readonly name: string;
  readonly key: Key;
  waiting: Update[];
  /** How many may share a round. It shrinks while their value is refused, until the update that causes this is alone. */
  most: number;
  /** The rounds in a row that have met a conflict. */
  conflicts: number;
  wasSlow: boolean;
}

/** A run within a round. It got the result of the last one before it that has a result. */
interface Step {
  readonly update: Update;
  readonly run: UpdateRun;
}

/** A round begins no further function after this time. */
const ROUND_MS_MAX = 50;
const QUORUM = { consistency: 'quorum' } as const;
const REFUSALS_OF_A_VALUE: ReadonlySet<string> = new Set([
  'value-too-large',
  'frame-too-large',
  'batch-too-large',
  'memory-full',
]);

/**
 * The updates of one client in one space or database (docs/design/transactions-and-locks.md#updates). A **round** reads a key, runs the functions
 * that wait for it one after the other, and stores the last result by one compare-and-set.
 *
 * Invariant: **a run counts only once the value that it got is known to have been the key's**.
 */
export class SharedUpdates implements Updates {
  readonly #context: Context;
  readonly #lines: NameMap<Line> = new NameMap();
  #endOfTurn: Promise<void> | undefined = undefined;

  constructor(context: Context) {
    this.#context = context;
  }

  /** Throws MemDbError for a bad argument. */
  run<Result>(key: Key, work: UpdateWork<Result>, options: CasOptions | undefined): Promise<Result> {
    const name = byteTextOf(key, ownKeyBytes(key));
    const update = new Update(this.#context.calls, this.#context.ports, work, options);
    this.#lineOf(name, typeof key === 'string' ? key : textBytes(name)).waiting.push(update);
    return update.result as Promise<Result>;
  }

  #lineOf(name: string, key: Key): Line {
    let line = this.#lines.get(name);
    if (line === undefined) {
      line = { name, key, waiting: [], most: Number.POSITIVE_INFINITY, conflicts: 0, wasSlow: false };
      this.#lines.set(name, line);
      void this.#serve(line);
    }
    return line;
  }

  async #serve(line: Line): Promise<void> {
    const { timers, random } = this.#context.ports;
    do {
      // The callers that were just answered may call again.
      this.#endOfTurn ??= new Promise((resolve) =>
        timers.endOfTurn(() => {
          this.#endOfTurn = undefined;
          resolve();
        }),
      );
      await this.#endOfTurn;
      const updates = takeRound(line);
      if (updates.length === 0) break;
      const hasConflict = await this.#runRound(line, updates);
      if (hasConflict) await pause(timers, pauseAfterConflicts(line.conflicts++, random), undefined);
      else line.conflicts = 0;
    } while (line.waiting.length !== 0);
    this.#lines.delete(line.name);
  }

  /** Returns whether another write has changed the key meanwhile. Never rejects. */
  async #runRound(line: Line, updates: readonly Update[]): Promise<boolean> {
    let stored: Uint8Array | undefined;
    try {
      const options = Object.assign(this.#limitsOf(updates, 0), QUORUM);
      stored = await this.#context.keys.getBytes(line.key, options);
    } catch (thrown) {
      for (const update of updates) update.finish({ thrown });
      return false;
    }
    const { steps, unrun } = await this.#runFunctions(line, updates, stored);
    // A call that has ended has said that it had no effect. The later runs build on its result.
    const ended = steps.findIndex(({ update, run }) => update.isEnded && run.next !== undefined);
    const outdated = ended < 0 ? [] : steps.splice(ended);
    const hasConflict = await this.#write(line, stored, steps);
    const open = steps.concat(outdated).filter(({ update }) => !update.isEnded);
    if (open.length + unrun.length !== 0) line.waiting = open.map(({ update }) => update).concat(unrun, line.waiting);
    return hasConflict;
  }

  async #runFunctions(
    line: Line,
    updates: readonly Update[],
    stored: Uint8Array | undefined,
  ): Promise<{ steps: Step[]; unrun: Update[] }> {
    const { clock } = this.#context.ports;
    const endMs = clock.monotonicMs() + ROUND_MS_MAX;
    const steps: Step[] = [];
    let text: string | undefined;
    let expiresAt: Date | undefined;
    for (let at = 0; at < updates.length; at++) {
      const update = updates[at] as Update;
      if (update.isEnded) continue;
      // No update may get a value that has expired. One that keeps the expiry leaves that question to the nodes' clocks.
      const mayHaveExpired =
        expiresAt !== undefined && (update.lifetime === undefined || expiresAt.getTime() <= (clock.wallMs?.() ?? 0));
      if (at !== 0 && (clock.monotonicMs() >= endMs || mayHaveExpired)) return { steps, unrun: updates.slice(at) };
      const running = this.#runOrLeave(line, update, text === undefined ? stored : bytesOf(text), text === undefined);
      const run = running instanceof Promise ? await running : running;
      if (run !== undefined) steps.push({ update, run });
      if (run?.next === undefined) continue;
      text = run.next.text;
      expiresAt = update.lifetime?.expiresAt;
    }
    return { steps, unrun: [] };
  }

  /** Undefined if the update has left the round: it has failed on the stored value, or returns to the line when its function does. */
  #runOrLeave(
    line: Line,
    update: Update,
    bytes: Uint8Array | undefined,
    isStored: boolean,
  ): UpdateRun | undefined | Promise<UpdateRun | undefined> {
    const { timers } = this.#context.ports;
    const { lateRun, isSlow } = update;
    update.lateRun = undefined;
    const running = lateRun && areEqual(lateRun.given, bytes) ? lateRun : update.run(bytes);
    if (!(running instanceof Promise)) return unlessFinal(update, running, isStored);
    return new Promise((resolve) => {
      let hasLeft = false;
      const leave = (): void => {
        hasLeft = true;
        resolve(undefined);
      };
      const timer = isSlow ? timers.start(TURN_MS_MAX, leave) : void timers.endOfTurn(leave);
      void running.then((run) => {
        if (timer !== undefined) timers.stop(timer);
        const open = unlessFinal(update, run, isStored);
        if (!hasLeft || open === undefined) return resolve(open);
        [update.lateRun, update.isSlow] = [run, true];
        this.#lineOf(line.name, line.key).waiting[isSlow ? 'unshift' : 'push'](update);
      });
    });
  }

  /** Stores the last result, and ends the calls whose fate is known. Returns whether it has met a conflict. */
  async #write(line: Line, stored: Uint8Array | undefined, steps: readonly Step[]): Promise<boolean> {
    const { keys, replace, ports } = this.#context;
    const writers = steps.filter(({ run }) => run.next !== undefined).map(({ update }) => update);
    const text = steps.findLast(({ run }) => run.next !== undefined)?.run.next?.text;
    if (text === undefined) return false;
    const lifetime = writers.findLast((update) => update.lifetime)?.lifetime;
    // A write that began just before the deadline would needlessly end as `unknown`.
    const limits = this.#limitsOf(writers, 0.5);
    for (const update of writers) update.onWriteBegun(limits.timeoutMs, limits.signal !== undefined);
    let hasConflict = false;
    try {
      hasConflict = !(await (lifetime || stored === undefined
        ? keys.cas(line.key, stored, text, { ...limits, ...lifetime })
        : replace(line.key, stored, text, limits)));
      line.most *= 2;
      for (const { update, run } of steps)
        if (hasConflict) update.conflicts++;
        else update.finish(run);
    } catch (thrown) {
      const { outcome, code } = thrown as MemDbError;
      const isSplit = outcome === 'not-applied' && REFUSALS_OF_A_VALUE.has(code) && writers.length > 1;
      if (isSplit) line.most = Math.ceil(writers.length / 2);
      for (const update of writers)
        if (isSplit) update.refusal = thrown as MemDbError;
        else update.finish({ thrown });
    }
    for (const update of writers) update.onWriteEnded(ports.clock.monotonicMs());
    return hasConflict;
  }

  /** A request has the time of the most patient call, which is at least `share` of its whole. It has the signal of a single call. */
  #limitsOf(updates: readonly Update[], share: number): OperationOptions & { readonly timeoutMs: number } {
    const nowMs = this.#context.ports.clock.monotonicMs();
    const most = updates.reduce(
      (ms, { endMs, timeoutMs }) => Math.max(ms, Math.min(timeoutMs, endMs - nowMs), share * timeoutMs),
      1,
    );
    const signal = updates.length === 1 ? updates[0]?.signal : undefined;
    // Spreading an object that has a symbol as a key is slow.
    const limits = { timeoutMs: Math.ceil(most), [PART_OF_CALL]: true };
    return signal === undefined ? limits : Object.assign(limits, { signal });
  }
}

/** Ends an update that has failed on the stored value. Undefined if it has ended. */
function unlessFinal(update: Update, run: UpdateRun, isStored: boolean): UpdateRun | undefined {
  if (isStored && run.next === undefined) update.finish(run);
  return update.isEnded ? undefined : run;
}

/** Slow functions have rounds of their own, in turn with the others, which so never wait for more than one such round. */
function takeRound(line: Line): Update[] {
  const open = line.waiting.filter(({ isEnded }) => !isEnded);
  const isSlow = open.some((update) => update.isSlow !== line.wasSlow) ? !line.wasSlow : line.wasSlow;
  const taken: Update[] = [];
  line.waiting = [];
  line.wasSlow = isSlow;
  for (const update of open) (update.isSlow === isSlow && taken.length < line.most ? taken : line.waiting).push(update);
  return taken;
}

function areEqual(one: Uint8Array | undefined, other: Uint8Array | undefined): boolean {
  return one === undefined || other === undefined ? one === other : Buffer.compare(one, other) === 0;
}
