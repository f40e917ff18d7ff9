import { prefixOf } from '../../calls/arguments.js';
import { checkOptions, flagOf } from '../../calls/call-options.js';
import { Poller } from '../../calls/poller.js';
import type { Key, OperationOptions } from '../../options.js';
import type { CallContext } from '../../request/call-context.js';
import { badArgument } from '../../request/failures.js';
import { runCall } from '../../request/tracing.js';
import type { RootKey } from '../root-key.js';
import { batchOf, type ChangesBatch } from './changes-batch.js';
import { type ChangesPage, ChangesReader } from './changes-reader.js';
import { RootWatch } from './root-watch.js';

export interface ChangesOptions extends OperationOptions {
  /** Only the keys that begin with it. A token belongs to one prefix. */
  readonly prefix?: Key | undefined;
  /** The `token` of an earlier batch. Without one, or with one of another space, prefix or history, everything is cleared and sent. */
  readonly since?: string | null | undefined;
  /** Goes on after the first whole batch, and waits for further changes. It then retries without end, unless `timeoutMs` limits an outage. */
  readonly live?: boolean | undefined;
  /** With false, no put has a value. */
  readonly values?: boolean | undefined;
}

const TOKEN_TEXT = /^([\w-]{10,})?$/;
const WAIT_MS_MAX = 10_000;
const ITERATION_DONE: IteratorResult<never, undefined> = { done: true, value: undefined };

/**
 * An async iterator over what has changed in a space, returned by `space.changes`. It fetches a batch only when the program asks for one.
 * After an error, `next()` continues where it stopped.
 */
export class SpaceChanges implements AsyncIterableIterator<ChangesBatch, undefined> {
  readonly #root: RootKey;
  readonly #prefix: Uint8Array;
  readonly #reader: ChangesReader;
  readonly #wantsValues: boolean;
  readonly #context: CallContext;
  /** Only a live one has them. */
  readonly #live: { readonly poller: Poller; readonly rootWatch: RootWatch } | undefined;
  #token: string;
  /** The last page, if it was whole. */
  #whole: Pick<ChangesPage, 'isEmpty' | 'expiresAtMs'> | undefined = undefined;
  #isEnded = false;
  #lastCall: Promise<unknown> = Promise.resolve();

  /** Throws MemDbError for a bad option. */
  constructor(root: RootKey, options: ChangesOptions) {
    checkOptions('changes', options);
    root.checkCall(false);
    const { since, live, values, timeoutMs, signal } = options;
    const token = typeof since === 'string' ? since.trim() : (since ?? '');
    if (typeof token !== 'string' || !TOKEN_TEXT.test(token))
      throw badArgument('since is the token of an earlier batch of changes. Leave it out to get everything.');
    const { calls, ports } = root.client;
    this.#root = root;
    this.#prefix = prefixOf(options);
    this.#reader = new ChangesReader(root, this.#prefix);
    this.#wantsValues = flagOf('values', values, true);
    this.#context = calls.context('this call', { timeoutMs, signal });
    this.#token = token;
    this.#live = flagOf('live', live, false)
      ? { poller: new Poller(calls, ports, 'changes', root.spaceKey, options), rootWatch: new RootWatch(root.spaceKey) }
      : undefined;
  }

  next(): Promise<IteratorResult<ChangesBatch, undefined>> {
    const step = async (): Promise<IteratorResult<ChangesBatch, undefined>> => {
      const page = this.#isEnded ? undefined : await (this.#live ? this.#nextNews(this.#live) : this.#nextPage());
      if (this.#isEnded) this.#reader.release();
      if (page === undefined || this.#isEnded) return ITERATION_DONE;
      this.#isEnded = page.isWhole && this.#live === undefined;
      return { done: false, value: batchOf(this.#prefix, page) };
    };
    const result = this.#lastCall.then(step, step);
    this.#lastCall = result;
    return result;
  }

  /** Ends the iteration and any pending `next()`; called by a `for await` that is left early. */
  async return(): Promise<IteratorResult<ChangesBatch, undefined>> {
    this.#isEnded = true;
    this.#live?.poller.end();
    this.#reader.release();
    return ITERATION_DONE;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  #nextPage(): Promise<ChangesPage> {
    return runCall('space.changes', this.#root.store as Key, this.#root.store, () => this.#read(this.#context));
  }

  async #read(context: CallContext): Promise<ChangesPage> {
    const page = await this.#reader.read(this.#token, this.#wantsValues, context);
    this.#token = page.token;
    return page;
  }

  /** Leaves out the pages that change nothing in a whole copy, as after a write to other keys or to a job. */
  async #nextNews({ poller, rootWatch }: { poller: Poller; rootWatch: RootWatch }): Promise<ChangesPage | undefined> {
    while (poller.isActive()) {
      const page = await poller.run(
        (waitMs) => ({ waitMs: Math.min(waitMs, WAIT_MS_MAX) }),
        async ({ waitMs }, send, context) =>
          (await rootWatch.wait(waitMs, send, context)) ? this.#read(context) : undefined,
      );
      if (page === undefined) continue;
      const before = this.#whole;
      this.#whole = page.isWhole ? { isEmpty: page.isEmpty, expiresAtMs: page.expiresAtMs } : undefined;
      if (page.isWhole) rootWatch.onRead(page.stampCounter);
      const hasKeys = page.cleared.length + page.puts.length !== 0 && !(page.isEmpty && before?.isEmpty);
      if (hasKeys || !page.isWhole || before?.expiresAtMs !== page.expiresAtMs) return page;
    }
    return undefined;
  }
}
