import { DATABASES, PARTITIONED_DATABASES } from '@memdb/protocol';
import type { CallContext } from '../request/call-context.js';
import { badArgument } from '../request/failures.js';

interface RangeGrants {
  readonly atomicFrom?: number;
  readonly atomicCount?: number;
}

type AskStatus = (context: CallContext | undefined) => Promise<Readonly<Record<string, unknown>>>;

/** The atomic databases of the client's access key, as far as it has learnt them. */
export class OwnRange {
  readonly #askStatus: AskStatus;
  readonly #keyChange: () => Promise<void> | undefined;
  #range: { readonly first: number; readonly count: number } | undefined;
  #learning: Promise<void> | undefined;
  #keyChanges = 0;

  /** `keyChange` gives a promise while connections with a former access key are being replaced. */
  constructor(askStatus: AskStatus, keyChange: () => Promise<void> | undefined) {
    this.#keyChange = keyChange;
    this.#askStatus = askStatus;
  }

  /** The cluster's number of the access key's database `own`; undefined before `learn`. Throws MemDbError if the key has fewer. */
  numberOf(own: number): number | undefined {
    if (this.#range === undefined) return undefined;
    const { first, count } = this.#range;
    if (own < count) return first + own;
    // An application may have got more databases since. If the question fails, the next such call asks again.
    this.learn().catch(() => {});
    throw badArgument(`this access key has the atomic databases 0 to ${count - 1}, and not ${own}.`);
  }

  /** Learns nothing if the access key changes meanwhile. Rejects with MemDbError. */
  learn(context?: CallContext): Promise<void> {
    this.#learning ??= this.#ask(context).finally(() => {
      this.#learning = undefined;
    });
    return this.#learning;
  }

  forget(): void {
    this.#range = undefined;
    this.#keyChanges++;
  }

  async #ask(context: CallContext | undefined): Promise<void> {
    const keyChange = this.#keyChange();
    if (keyChange !== undefined) await keyChange;
    const keyChanges = this.#keyChanges;
    const { accessKey } = await this.#askStatus(context);
    const { atomicFrom, atomicCount = PARTITIONED_DATABASES } =
      (accessKey as { readonly grants: RangeGrants } | undefined)?.grants ?? {};
    const count = atomicFrom === undefined ? DATABASES - PARTITIONED_DATABASES : atomicCount;
    if (keyChanges === this.#keyChanges) this.#range = { first: atomicFrom ?? PARTITIONED_DATABASES, count };
  }
}
