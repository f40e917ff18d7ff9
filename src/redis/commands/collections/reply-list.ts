import type { Tree } from '../../../collections/tree.js';
import { RedisError, type Reply, Resp3Reply } from '../core/reply.js';
import { runningLimits } from '../core/reply-size.js';

/** What an item counts beside its bytes. It bounds the time for a reply of many short items. */
const ITEM_OVERHEAD_BYTES = 16;
/** So that the longest value fits with its name. */
const SLACK_BYTES: number = 64 * 1024;

/** The items of a reply whose length depends on the collection. Throws RedisError once they are too many. */
export class ReplyList {
  readonly items: Reply[] = [];
  readonly #advice: string;
  readonly #bytesMax: number = runningLimits.replyBytes + SLACK_BYTES;
  #bytes = 0;

  /** `advice` says what to do instead, as in "use HSCAN". */
  constructor(advice: string) {
    this.#advice = advice;
  }

  /** Refuses a reply of this many items and bytes before any is read. */
  expect(count: number, bytes = 0): this {
    if (count * ITEM_OVERHEAD_BYTES + bytes > this.#bytesMax) this.#refuse();
    return this;
  }

  /** Like `expect`, for the entries `[from, to)` of a tree. Hot path. */
  expectEntries(tree: Tree, from: number, to: number, countsBytes = true): this {
    const mayBeTooLong = countsBytes && tree.bytes > this.#bytesMax / 2;
    this.expect(to - from, mayBeTooLong ? tree.bytesBelow(to) - tree.bytesBelow(from) : 0);
    tree.spendOnListing(to - from);
    return this;
  }

  /** Adds an element, or nil. */
  addText(text: string | undefined): void {
    this.#bytes += text?.length ?? 0;
    this.add(bulk(text));
  }

  add(item: Reply): void {
    this.#bytes += ITEM_OVERHEAD_BYTES;
    if (this.#bytes > this.#bytesMax) this.#refuse();
    this.items.push(item);
  }

  /** Counts the items of a nested list, and returns them. */
  row(items: readonly Reply[]): readonly Reply[] {
    for (const item of items) this.#bytes += ITEM_OVERHEAD_BYTES + (typeof item === 'string' ? item.length : 0);
    if (this.#bytes > this.#bytesMax) this.#refuse();
    return items;
  }

  /** The items as a RESP3 type. RESP2 shows each as a flat array. */
  as(type: 'set' | 'map' | 'pairs'): Reply {
    return new Resp3Reply({ type, plain: this.items });
  }

  #refuse(): never {
    const size = `${(this.#bytesMax - SLACK_BYTES) / 2 ** 20} MiB`;
    throw new RedisError(`ERR the reply would exceed ${size}, and nothing was changed; ${this.#advice}`);
  }
}

/** An element as a reply; nil if it is absent. */
export function bulk(text: string | undefined): Reply {
  return text ?? null;
}
