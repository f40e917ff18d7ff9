import type { WireStamp } from '@memdb/protocol';
import type { LongOutcome, StoredContent } from '../../collections/executor.js';

/** A key's content and its stamp. */
export interface Snapshot extends StoredContent {
  readonly stamp: WireStamp;
}

/**
 * What an operation does between two rounds of its key, since it is too long for one
 * (docs/design/commands.md#long-commands). Its outcome counts only if the key has not changed meanwhile.
 */
export class LongRun {
  /** A journal is replayed in slices, and commands run in a thread. */
  readonly kind: 'replay' | 'commands';
  /** How many runs of this operation came before. */
  readonly repeats: number;
  /** What it works on; undefined until a round without the operation has been proposed, or a read has a quorum. */
  content: Snapshot | undefined = undefined;
  /** Set once it has begun. */
  cancel: (() => void) | undefined = undefined;
  hasEnded = false;
  outcome: LongOutcome | undefined = undefined;
  /** What has ended it without an outcome. */
  failure: unknown = undefined;

  static of({ long }: { readonly long: unknown }): LongRun | undefined {
    return long instanceof LongRun ? long : undefined;
  }

  constructor(kind: LongRun['kind'], earlier: LongRun | undefined) {
    this.kind = kind;
    this.repeats = earlier === undefined ? 0 : earlier.repeats + 1;
  }
}
