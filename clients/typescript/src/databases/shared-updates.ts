import { Consistency, type MemDbError, NameMap } from '@memdb/protocol';
import type { Key } from '../options.js';
import type { ClientPorts } from '../ports.js';
import type { CallContext } from '../request/call-context.js';
import { FOR_EVER, type Lifetime } from '../request/key-requests.js';
import { pause } from '../request/retry.js';
import { bytesOf, nameTextOf } from '../request/text.js';
import { pauseAfterConflicts, TURN_MS_MAX } from './conflicts.js';
import type { UpdateWork } from './json-codec.js';
import { Update, type UpdateRun } from './update.js';
import type { ValueStore } from './value-store.js';

/** The updates of one key that are in no round. */
interface Line {
  readonly name: string;
  readonly store: ValueStore;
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
const REFUSALS_OF_A_VALUE: ReadonlySet<string> = new Set([
  'value-too-large',
  'frame-too-large',
  'batch-too-large',
  'memory-full',
  'duplicate',
]);

/**
 * The updates of one client (docs/design/transactions-and-locks.md#updates). A **round** reads a key, runs the functions
 * that wait for it one after the other, and stores the last result by one compare-and-set.
 *
 * Invariant: **a run counts only once the value that it got is known to have been the key's**.
 */
export class SharedUpdates {
  readonly #ports: ClientPorts;
  readonly #lines: NameMap<Line> = new NameMap();
  #endOfTurn: Promise<void> | undefined = undefined;

  constructor(ports: ClientPorts) {
    this.#ports = ports;
  }

  /** Nobody may change the bytes of `key`. */
  run<Result>(store: ValueStore, key: Key, work: UpdateWork<Result>, context: CallContext): Promise<Result> {
    return store.reserve(context, undefined, (reservation, storeName) => {
      const update = new Update(this.#ports, work, reservation.context);
      const name = `${storeName.length} ${storeName}${nameTextOf(key)}`;
      const join = (): void => void this.#lineOf({ name, store, key }).waiting.push(update);
      // It must share no round with the updates before a `drop`.
      const turn = reservation.turn();
      if (turn === undefined) join();
      else void turn.then(join);
      return update.result as Promise<Result>;
    });
  }

  #lineOf({ name, store, key }: Pick<Line, 'name' | 'store' | 'key'>): Line {
    let line = this.#lines.get(name);
    if (line === undefined) {
      line = { name, store, key, waiting: [], most: Number.POSITIVE_INFINITY, conflicts: 0, wasSlow: false };
      this.#lines.set(name, line);
      void this.#serve(line);
    }
    return line;
  }

  async #serve(line: Line): Promise<void> {
    const { clock, timers, random } = this.#ports;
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
      const beganMs = clock.monotonicMs();
      const hasConflict = await this.#runRound(line, updates);
      const roundMs = clock.monotonicMs() - beganMs;
      if (hasConflict) await pause(timers, pauseAfterConflicts(line.conflicts++, roundMs, random), undefined);
      else line.conflicts = 0;
    } while (line.waiting.length !== 0);
    this.#lines.delete(line.name);
  }

  /** Returns whether another write has changed the key meanwhile. Never rejects. */
  async #runRound(line: Line, updates: readonly Update[]): Promise<boolean> {
    let stored: Uint8Array | undefined;
    try {
      stored = await line.store.read(line.key, this.#contextOf(updates, 0, FOR_EVER));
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
    const { clock } = this.#ports;
    const endMs = clock.monotonicMs() + ROUND_MS_MAX;
    const steps: Step[] = [];
    let text: string | undefined;
    let expiresAtMs = 0;
    for (let at = 0; at < updates.length; at++) {
      const update = updates[at] as Update;
      if (update.isEnded) continue;
      // No update may get a value that has expired. One that keeps the expiry leaves that question to the nodes' clocks.
      const mayHaveExpired =
        expiresAtMs !== 0 && (update.lifetime === undefined || expiresAtMs <= (clock.wallMs?.() ?? 0));
      if (at !== 0 && (clock.monotonicMs() >= endMs || mayHaveExpired)) return { steps, unrun: updates.slice(at) };
      const running = this.#runOrLeave(line, update, text === undefined ? stored : bytesOf(text), text === undefined);
      const run = running instanceof Promise ? await running : running;
      if (run !== undefined) steps.push({ update, run });
      if (run?.next === undefined) continue;
      text = run.next.text;
      expiresAtMs = update.context.expiresAtMs;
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
    const { timers } = this.#ports;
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
        this.#lineOf(line).waiting[isSlow ? 'unshift' : 'push'](update);
      });
    });
  }

  /** Stores the last result, and ends the calls whose fate is known. Returns whether it has met a conflict. */
  async #write(line: Line, stored: Uint8Array | undefined, steps: readonly Step[]): Promise<boolean> {
    const writers = steps.filter(({ run }) => run.next !== undefined).map(({ update }) => update);
    const text = steps.findLast(({ run }) => run.next !== undefined)?.run.next?.text;
    if (text === undefined) return false;
    const lifetime = writers.findLast((update) => update.lifetime)?.lifetime;
    // A write that began just before the deadline would needlessly end as `unknown`.
    const context = this.#contextOf(writers, 0.5, lifetime ?? FOR_EVER);
    for (const update of writers) update.onWriteBegun(context.timeoutMs, context.signal !== undefined);
    let hasConflict = false;
    try {
      hasConflict = !(await line.store.replace(line.key, stored, text, lifetime === undefined, context));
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
    for (const update of writers) update.onWriteEnded(this.#ports.clock.monotonicMs());
    return hasConflict;
  }

  /** A request has the time of the most patient call, which is at least `share` of its whole. It has the signal of a single call. */
  #contextOf(updates: readonly Update[], share: number, { ttlMs, expiresAtMs }: Lifetime): CallContext {
    const nowMs = this.#ports.clock.monotonicMs();
    const most = updates.reduce(
      (ms, { endMs, timeoutMs }) => Math.max(ms, Math.min(timeoutMs, endMs - nowMs), share * timeoutMs),
      1,
    );
    const signal = updates.length === 1 ? updates[0]?.signal : undefined;
    const { context } = updates[0] as Update;
    return context.with({ timeoutMs: Math.ceil(most), signal, level: Consistency.quorum, ttlMs, expiresAtMs });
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
  const most = line.store.sharesRounds === false ? 1 : line.most;
  line.waiting = [];
  line.wasSlow = isSlow;
  for (const update of open) (update.isSlow === isSlow && taken.length < most ? taken : line.waiting).push(update);
  return taken;
}

function areEqual(one: Uint8Array | undefined, other: Uint8Array | undefined): boolean {
  return one === undefined || other === undefined ? one === other : Buffer.compare(one, other) === 0;
}
