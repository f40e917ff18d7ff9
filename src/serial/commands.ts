import { briefCopy } from '@memdb/protocol';
import { Collection } from '../collections/collection.js';
import type { CommandExecutor, CommandsCall, CommandsOutcome } from '../collections/executor.js';
import { PageReader } from '../collections/page-reader.js';
import type { KeyContent } from '../model/apply-change.js';
import { databaseAt } from '../model/database-prefix.js';
import { PAGE_BYTES_PER_PAXOS_ROUND } from '../model/limits.js';
import { RECORD_HEADER_BYTES } from '../model/record.js';
import { Span } from '../model/span.js';
import type { Store } from '../storage/store.js';
import type { ProposalDraft } from './draft.js';
import type { SerialOperation } from './operation.js';
import type { MissingPageFetcher } from './page-pulls.js';
import { PER_RESULT_VALUE_COPY_BYTES_MAX, type ResultKind, type SlowScriptRun } from './result.js';

/**
 * Runs the Redis commands of `query` and `execute` requests on the Paxos proposal being built
 * (docs/design/collections.md#commands).
 */
export class ProposalCommandRunner {
  readonly pages: PageReader;
  /** Whether eviction will make room for a write of `bytes`. Undefined on a node that evicts nothing. */
  canEvictFor: ((bytes: number) => boolean) | undefined;
  readonly #executor: CommandExecutor;
  readonly #store: Store;
  readonly #pulls: MissingPageFetcher;

  constructor(executor: CommandExecutor, store: Store, pulls: MissingPageFetcher) {
    this.pages = new PageReader(store.pages);
    this.#executor = executor;
    this.#store = store;
    this.#pulls = pulls;
  }

  /**
   * Runs an operation's Redis commands and sets its result. If they wrote, stores the key's new content in `draft`, the
   * Paxos proposal being built. Returns false, and does neither, if the operation must wait for the next round. A
   * `query` writes too if it removes expired keys of an atomic database; without `mayWrite` it then waits. Hot path.
   */
  apply(draft: ProposalDraft, operation: SerialOperation, mayWrite = true): boolean {
    const { result, isWrite } = operation;
    if (
      isWrite &&
      draft.unwrittenBytes > Math.min(PAGE_BYTES_PER_PAXOS_ROUND, this.#store.pageBytesPerOperationMax / 4)
    )
      return false;
    const content = draft.content();
    const outcome = this.#runCommandsOrReuseOutcome(operation, content);
    if (outcome === undefined) return false;
    const { reply, next, readyKeys } = outcome;
    if (next !== undefined && !mayWrite) return false;
    result.kind = next === undefined ? 'unmet' : this.#checkStorageLimits(operation, content, next);
    if (result.kind !== 'applied' && result.kind !== 'unmet') return true;
    const isLong = reply.length > PER_RESULT_VALUE_COPY_BYTES_MAX;
    result.setValue(isLong ? copyOf(reply) : reply, 0);
    if (next !== undefined) draft.setContent(next);
    if (readyKeys !== undefined) for (const name of readyKeys) draft.readyKeys.push(name);
    return true;
  }

  #runCommandsOrReuseOutcome(operation: SerialOperation, content: KeyContent): CommandsOutcome | undefined {
    const { slow } = operation;
    const ranOn = slow?.content?.stamp;
    if (slow?.outcome !== undefined && ranOn?.counter === content.stamp.counter && ranOn.node === content.stamp.node) {
      // An expired plain value keeps its stamp.
      if ((slow.content?.value === undefined) === (content.value === undefined)) return slow.outcome;
    }
    const outcome = this.#executor.runNow(this.#buildExecutorCall(operation, operation.change.value, content));
    operation.slow = outcome === undefined ? { content: undefined, isStarted: false, outcome: undefined } : undefined;
    return outcome;
  }

  /**
   * Checks a key's new content against the size, key count and memory limits. A write that does not grow the key is
   * exempt from the memory limit, so that a queue can still be drained when memory is full. So is a write for
   * which eviction will make room: it was admitted while there was some, and later ones wait.
   */
  #checkStorageLimits(
    { valueBytesMax }: SerialOperation,
    before: KeyContent,
    next: Omit<KeyContent, 'stamp'>,
  ): ResultKind {
    const store = this.#store;
    const { collection, value } = next;
    if (value === undefined) return 'applied';
    if (value.length > valueBytesMax) return 'too-long';
    if (collection instanceof Collection && collection.tree.unwrittenBytes > store.pageBytesPerOperationMax)
      return 'too-many-pages';
    const canEvictKey = this.canEvictFor !== undefined && store.candidates.keys !== 0;
    if (before.value === undefined && store.isFull && !canEvictKey) return 'too-many-keys';
    const added = (collection?.bytes ?? value.length) - (before.collection?.bytes ?? before.value?.length ?? 0);
    const isFull = added > 0 && store.wouldExceedMemoryLimit(RECORD_HEADER_BYTES + added);
    return isFull && this.canEvictFor?.(added) !== true ? 'memory-full' : 'applied';
  }

  /**
   * Starts running an operation's slow script between two Paxos rounds, unless it is already running. Calls `done` once
   * its outcome is in `slow`. `content` may be a proposal whose pages this node has not stored, or has freed since. A
   * run that missed a page has no outcome, and is repeated after the next round, which fetches the pages.
   */
  startSlowScript(operation: SerialOperation, slow: SlowScriptRun, content: KeyContent, done: () => void): void {
    if (slow.isStarted) return;
    slow.isStarted = true;
    const { misses } = this.pages;
    // The operation may time out and be reused meanwhile.
    void this.#executor
      .run(this.#buildExecutorCall(operation, copyOf(operation.change.value), content), operation.deadlineMs)
      .then((outcome) => {
        if (this.pages.misses === misses) slow.outcome = outcome;
        else Object.assign(slow, { content: undefined, isStarted: false });
        done();
      });
  }

  #buildExecutorCall(
    { isWrite, key, hash, valueBytesMax }: SerialOperation,
    commands: Span,
    content: KeyContent,
  ): CommandsCall {
    return {
      commands,
      isReadOnly: !isWrite,
      content,
      key,
      hash,
      database: databaseAt(key.view, key.start, key.length),
      valueBytesMax,
      pages: this.pages,
      obtainPages: this.#pulls.ensurePagesForKeyCopy,
    };
  }
}

function copyOf({ bytes, start, length }: Span): Span {
  return new Span().pointToWholeArray(briefCopy(bytes, start, start + length));
}
