import type { KeyChange, Message } from '@memdb/protocol';
import { applyChange, type KeyContent } from '../../model/apply-change.js';
import { COLLECTION_VALUE } from '../../model/page.js';
import { NOT_AN_INTEGER } from './arguments.js';
import { DELETED_CONTENT, type ModifyResult, type NextContent, type Plan, type ScriptPlan } from './plan.js';
import { ErrorAfterWrite, RedisError, type Reply, WRONG_TYPE_ERROR } from './reply.js';
import { STRING_BYTES_MAX, STRING_TOO_LONG } from './strings.js';
import { ValueEditor } from './value-editor.js';

const NO_BYTES = new Uint8Array(0);

/** The text of an error for something that only an atomic database can do. */
export function crossSlotError(problem: string): string {
  return `CROSSSLOT ${problem}. In databases 16 to 255 a step may use any keys: end the Redis URL with /16`;
}

export const CROSS_SLOT_ERROR: string = crossSlotError(
  'Commands that read, compare or use a collection work on one key in a transaction; several keys may be set, deleted and checked for existence',
);

export const SEVERAL_KEYS_ERROR: string = crossSlotError(
  'this would change or compare several keys in one step, and a step works on one key',
);

/** The one key that all of `keys` name. Throws RedisError if they differ. */
export function onlyKeyOf(keys: readonly Uint8Array[]): Uint8Array {
  if (keys.some((key) => Buffer.compare(key, keys[0]) !== 0)) throw new RedisError(SEVERAL_KEYS_ERROR);
  return keys[0];
}

/** A read-modify-write on one key. It runs again if another client has changed the key meanwhile. */
export type KeyStep<Result> = (view: KeyView) => Result | Promise<Result>;

/** A private copy of one key for a transaction or script. Writes change only the copy; the caller stores `next`. */
export class KeyView {
  /** True once WATCH has checked this key. The commit must then match the exact version read, even of an absent key. */
  isWatched = false;
  /** What scripts have published. The caller sends it after the commit. */
  readonly messages: Message[] = [];
  readonly #editor: ValueEditor = new ValueEditor();
  #content: KeyContent | undefined;
  #next: NextContent | undefined;

  /**
   * `content` is the key's current content, or undefined if it was not read; then only unconditional writes may run.
   */
  constructor(content: KeyContent | undefined) {
    this.#content = content;
  }

  /** The check for WATCH: whether the key still has the version `then`, and was not written through this view. */
  isUnchangedSince(then: KeyContent): boolean {
    const now = this.#content;
    this.isWatched = true;
    if (this.#next !== undefined || now === undefined) return false;
    // A plain value that expires, or is evicted, keeps its stamp.
    if ((then.value === undefined) !== (now.value === undefined)) return false;
    return now.stamp.counter === then.stamp.counter && now.stamp.node === then.stamp.node;
  }

  /** The key's new content after the writes to this view, for the caller to store; undefined if nothing was written. */
  get next(): NextContent | undefined {
    return this.#next;
  }

  /** Total bytes copied so far for partial updates of the value (APPEND, SETRANGE). */
  get copiedBytes(): number {
    return this.#editor.copiedBytes;
  }

  /** Applies one command's operation to this private copy of the key, and returns its reply. Throws RedisError. */
  run(plan: Plan): Reply {
    return this.#editor.protectReplyFromEdits(this.#applyPlan(plan));
  }

  #applyPlan(plan: Plan): Reply {
    if (plan.kind === 'write') {
      this.#recordWrite(plan.next);
      return plan.reply;
    }
    const content = this.#content;
    if (content === undefined) throw new RedisError(CROSS_SLOT_ERROR);
    switch (plan.kind) {
      case 'exists':
        return content.value === undefined ? 0 : 1;
      case 'delete':
        if (content.value === undefined) return 0;
        this.#recordWrite(DELETED_CONTENT);
        return 1;
      case 'read':
        return plan.reply(content);
      case 'modify': {
        const { reply, next, patch } = plan.modify(content);
        const { value = NO_BYTES, expiresAtMs } = content;
        if (patch !== undefined)
          this.#recordWrite({ value: this.#editor.write(value, patch.at, patch.part), expiresAtMs });
        else if (next !== undefined) this.#recordWrite(next);
        return reply;
      }
      case 'change': {
        const { change, reply } = plan;
        const changed = applyChange(content, this.#appendAsPut(change, content), STRING_BYTES_MAX);
        if (changed.kind === 'no-number') throw new RedisError(NOT_AN_INTEGER);
        if (changed.kind === 'wrong-type') throw new RedisError(WRONG_TYPE_ERROR);
        if (changed.kind === 'too-long') throw new RedisError(STRING_TOO_LONG);
        const applied = changed.kind === 'applied';
        if (applied)
          this.#recordWrite({ ...changed, isAbsolute: change.expiry.kind === 'at' && change.expiry.isAbsolute });
        const returned = change.tells === 'after' ? this.#content : content;
        const { value, expiresAtMs = 0 } = change.tells === 'nothing' ? {} : (returned ?? {});
        return reply({ applied, stamp: content.stamp, expiresAtMs, value });
      }
    }
  }

  /** Applies a command or a Lua script to this private copy of the key. Throws, or rejects with, a RedisError. */
  runPlanOrScript(plan: Plan | ScriptPlan): Reply | Promise<Reply> {
    if (plan.kind !== 'script') return this.run(plan);
    if (this.#content === undefined) throw new RedisError(CROSS_SLOT_ERROR);
    this.#editor.markShared();
    const modified = plan.modify(this.#content);
    return modified instanceof Promise
      ? modified.then((later) => this.#applyScriptResult(later))
      : this.#applyScriptResult(modified);
  }

  #applyScriptResult({ reply, next, messages }: ModifyResult): Reply {
    if (messages !== undefined) for (const message of messages) this.messages.push(message);
    if (next === undefined) return reply;
    this.#recordWrite(next);
    return reply instanceof RedisError ? new ErrorAfterWrite(reply.message) : reply;
  }

  /** Turns an append into a put of the value edited in place, which avoids a copy. APPEND has no condition. */
  #appendAsPut(change: KeyChange, { value = NO_BYTES }: KeyContent): KeyChange {
    if (change.effect.kind !== 'append') return change;
    return { ...change, effect: { kind: 'put', value: this.#editor.write(value, value.length, change.effect.value) } };
  }

  /** A write of `COLLECTION_VALUE` without a collection changes only the expiry. */
  #recordWrite(next: NextContent): void {
    const { value, expiresAtMs, isAbsolute } = next;
    const collection = value === COLLECTION_VALUE ? (next.collection ?? this.#content?.collection) : undefined;
    const keepsAbsolute = this.#next?.isAbsolute === true && this.#next.expiresAtMs === expiresAtMs;
    this.#next = { value, collection, expiresAtMs, isAbsolute: isAbsolute === true || keepsAbsolute };
    this.#content = { value, collection, expiresAtMs, stamp: this.#content?.stamp ?? { counter: 0, node: 0 } };
  }
}
