import { MemDbError, type RespValue, SpaceCommand, STAMP_GUARD } from '@memdb/protocol';
import type { Send } from '../../calls/calls.js';
import type { StepReply } from '../../calls/commands.js';
import { errorIn } from '../../collections/replies.js';
import type { Key } from '../../options.js';
import type { CallContext } from '../../request/call-context.js';
import { NO_KEYS, type RootKey, type Words } from '../root-key.js';
import { briefly, Pin } from './pin.js';

/** After any reads, it keeps the whole space for further ones. */
export const KEEP_SPACE: Words = [SpaceCommand.pin];

/** After a page, it keeps the unread rest, unless the page has all the `rows` that are wanted. */
export function keepRest(rows: number): Words {
  return [SpaceCommand.hold, rows === Number.POSITIVE_INFINITY ? '0' : `${rows}`];
}

/** The pin in a reply to `KEEP_SPACE` or `keepRest`, if the node has given one. */
export function pinIn(root: RootKey, reply: RespValue | undefined, signal?: AbortSignal): Pin | undefined {
  const [, , node, id] = Array.isArray(reply) ? reply : [];
  return typeof node === 'number' && typeof id === 'number' ? new Pin(root, node, id, signal) : undefined;
}

/**
 * Lets several requests read one state of a space (docs/design/changes.md#pins). It takes one request at a time.
 *
 * Invariant: **a request reads the root of the first one, or a root in which all that is still to be read is the same, or fails with
 * `snapshot-lost`**. The next request then is a first one again.
 */
export class Moment {
  readonly #root: RootKey;
  readonly #send: Send | undefined;
  readonly #isGuarded: boolean;
  #pin: Pin | undefined = undefined;
  /** Holds while what is still to be read is unchanged. */
  #guard: Words | undefined = undefined;

  /** Unless it `isGuarded`, it goes on in the present root when it has lost its pin. */
  constructor(root: RootKey, isGuarded = true) {
    this.#root = root;
    this.#send = isGuarded ? root.calls.createSeriesSender() : undefined;
    this.#isGuarded = isGuarded;
  }

  get isPinned(): boolean {
    return this.#pin !== undefined;
  }

  /** Returns a reply for each command. `keep` is `KEEP_SPACE`, `keepRest`, or undefined for a request that has its own moment. It keeps its order on `keys`. */
  async read(
    commands: readonly Words[],
    keep: Words | undefined,
    context: CallContext,
    keys: readonly Key[] = NO_KEYS,
  ): Promise<StepReply> {
    if (keep === undefined) return this.#readPresent(commands, context, keys);
    const sent = [...commands, keep];
    const reply = await (this.#pin === undefined
      ? this.#readPresent(sent, context, keys)
      : this.#readPinned(this.#pin, sent, context, keys));
    if (reply.replies.length === 0) {
      this.restart();
      throw lostError();
    }
    const kept = reply.replies.at(-1) as RespValue;
    // After a command that has failed, the moment stays as it was.
    if (errorIn(kept) === undefined) this.#note(kept, reply.stamp.counter, context.signal);
    return reply;
  }

  /** A further request can still read this moment, if the space has not changed. */
  release(): void {
    this.#pin?.release();
    this.#pin = undefined;
  }

  restart(): void {
    this.release();
    this.#guard = undefined;
  }

  #note(kept: RespValue, stampCounter: number, signal: AbortSignal | undefined): void {
    const pin = pinIn(this.#root, kept, signal);
    if (pin !== undefined || kept === null) this.release();
    this.#pin ??= pin;
    if (!this.#isGuarded) return;
    const pair = Array.isArray(kept) ? (kept.slice(0, 2) as Words) : ['', STAMP_GUARD + stampCounter];
    this.#guard = ['memdb.unchanged', ...pair];
  }

  #readPresent(commands: readonly Words[], context: CallContext, keys: readonly Key[]): Promise<StepReply> {
    return this.#root.query(this.#guard ? [this.#guard, ...commands] : commands, context, keys, this.#send);
  }

  /** A slow node is left only if the space has not changed. Otherwise it is the only one that has this moment. */
  async #readPinned(
    pin: Pin,
    commands: readonly Words[],
    context: CallContext,
    keys: readonly Key[],
  ): Promise<StepReply> {
    let isLost: boolean;
    try {
      return await pin.query(commands, briefly(context));
    } catch (error) {
      if (!isOfPin(error)) throw error;
      isLost = error.code === 'snapshot-lost';
    }
    const present = await this.#readPresent(commands, context, keys);
    if (present.replies.length !== 0) this.release();
    if (present.replies.length !== 0 || isLost) return present;
    return pin.query(commands, context).catch((error) => (isOfPin(error) ? present : Promise.reject(error)));
  }
}

/** Whether another node might answer the request that a pin has failed with this error. */
export function isOfPin(error: unknown): error is MemDbError {
  return error instanceof MemDbError && (error.retryable || error.code === 'snapshot-lost');
}

function lostError(): MemDbError {
  return new MemDbError(
    'snapshot-lost',
    'The space has changed, and no node keeps the moment of this read any longer. Begin again, or pass snapshot: false if its pages may show different moments.',
  );
}
