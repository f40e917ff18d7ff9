import { briefCopy } from '@memdb/protocol';
import { Collection } from '../collections/collection.js';
import type { CommandExecutor, CommandsCall, CommandsOutcome } from '../collections/executor.js';
import { PageReader } from '../collections/page-reader.js';
import type { KeyContent } from '../model/apply-change.js';
import { ROUND_PAGE_BYTES } from '../model/limits.js';
import { RECORD_HEADER_BYTES } from '../model/record.js';
import { Span } from '../model/span.js';
import type { Store } from '../storage/store.js';
import type { SerialDraft } from './draft.js';
import type { SerialOperation } from './operation.js';
import type { PagePulls } from './page-pulls.js';
import { RESULT_COPIED_BYTES_MAX, type ResultKind, type SlowRun } from './result.js';

/** Runs the commands of `query` and `execute` on the draft of a round (docs/design/collections.md#commands). */
export class RoundCommands {
  readonly pages: PageReader;
  readonly #executor: CommandExecutor;
  readonly #store: Store;
  readonly #pulls: PagePulls;

  constructor(executor: CommandExecutor, store: Store, pulls: PagePulls) {
    this.pages = new PageReader(store.pages);
    this.#executor = executor;
    this.#store = store;
    this.#pulls = pulls;
  }

  /**
   * Sets the operation's result, and writes the key's new content into the draft if that result is `applied`. Returns
   * false, and does neither, if the operation must wait for the next round. Hot path.
   */
  apply(draft: SerialDraft, operation: SerialOperation): boolean {
    const { result, isWrite } = operation;
    if (isWrite && draft.unwrittenBytes > Math.min(ROUND_PAGE_BYTES, this.#store.pageBytesMax / 4)) return false;
    const content = draft.content();
    const outcome = this.#outcomeOf(operation, content);
    if (outcome === undefined) return false;
    const { reply, next } = outcome;
    result.kind = next === undefined ? 'unmet' : this.#judge(operation, content, next);
    if (result.kind !== 'applied' && result.kind !== 'unmet') return true;
    const isLong = reply.length > RESULT_COPIED_BYTES_MAX;
    result.setValue(isLong ? copyOf(reply) : reply, 0);
    if (next !== undefined) draft.setContent(next);
    return true;
  }

  #outcomeOf(operation: SerialOperation, content: KeyContent): CommandsOutcome | undefined {
    const { slow } = operation;
    const ranOn = slow?.content?.stamp;
    if (slow?.outcome !== undefined && ranOn?.counter === content.stamp.counter && ranOn.node === content.stamp.node) {
      // An expired plain value keeps its stamp.
      if ((slow.content?.value === undefined) === (content.value === undefined)) return slow.outcome;
    }
    const outcome = this.#executor.runNow(this.#callOf(operation, operation.change.value, content));
    operation.slow = outcome === undefined ? { content: undefined, isStarted: false, outcome: undefined } : undefined;
    return outcome;
  }

  /** Applies the limits. Whatever does not make the key larger passes the memory limit, so that a full queue drains. */
  #judge({ valueBytesMax }: SerialOperation, before: KeyContent, next: Omit<KeyContent, 'stamp'>): ResultKind {
    const store = this.#store;
    const { collection, value } = next;
    if (value === undefined) return 'applied';
    if (value.length > valueBytesMax) return 'too-long';
    if (collection instanceof Collection && collection.tree.unwrittenBytes > store.pageBytesMax)
      return 'too-many-pages';
    if (before.value === undefined && store.isFull) return 'too-many-keys';
    const added = (collection?.bytes ?? value.length) - (before.collection?.bytes ?? before.value?.length ?? 0);
    const isFull = added > 0 && store.isBeyondMemory(RECORD_HEADER_BYTES + added);
    return isFull ? 'memory-full' : 'applied';
  }

  /** Starts the slow run of an operation, unless it has begun. `done` is called once it has its outcome. */
  startSlowRun(operation: SerialOperation, slow: SlowRun, content: KeyContent, done: () => void): void {
    if (slow.isStarted) return;
    slow.isStarted = true;
    // The operation may time out and be reused meanwhile.
    void this.#executor.run(this.#callOf(operation, copyOf(operation.change.value), content)).then((outcome) => {
      slow.outcome = outcome;
      done();
    });
  }

  #callOf({ isWrite, hash, valueBytesMax }: SerialOperation, commands: Span, content: KeyContent): CommandsCall {
    return {
      commands,
      isReadOnly: !isWrite,
      content,
      hash,
      valueBytesMax,
      pages: this.pages,
      obtainPages: this.#pulls.obtainCopy,
    };
  }
}

function copyOf({ bytes, start, length }: Span): Span {
  return new Span().pointToAll(briefCopy(bytes, start, start + length));
}
