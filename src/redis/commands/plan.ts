import type { ChangeReply, CommandWords, KeyChange, Message } from '@memdb/protocol';
import type { KeyContent } from '../../model/apply-change.js';
import type { CollectionSummary } from '../../model/page.js';
import type { Reply } from './reply.js';

/** The new content of a key. `expiresAtMs` is Unix milliseconds, or 0 for never. An undefined value deletes the key. */
export interface NextContent {
  readonly value: Uint8Array | undefined;
  /** Set if the key holds a collection. `value` is `COLLECTION_VALUE` then. */
  readonly collection?: CollectionSummary | undefined;
  readonly expiresAtMs: number;
  /** The client gave the expiry as a point in time, not as a TTL that was added to this process's clock. */
  readonly isAbsolute?: boolean | undefined;
}

export const DELETED_CONTENT: NextContent = { value: undefined, expiresAtMs: 0 };

/** A command that is sent to its key's proposer, and runs there within a round. */
export interface RemoteCommand {
  readonly words: CommandWords;
  readonly isWrite: boolean;
  /** The command could also run where it was parsed. */
  readonly isOptional?: boolean;
}

/** What one command does to one key. The same plan can run against the cluster, in a transaction or in a script. */
export type Plan =
  /** Sets or deletes the key unconditionally. */
  | { readonly kind: 'write'; readonly next: NextContent; readonly reply: Reply }
  /** Deletes the key. Replies 1 if it had a value, otherwise 0. */
  | { readonly kind: 'delete' }
  /** Replies 1 if the key has a value, otherwise 0. */
  | { readonly kind: 'exists' }
  /** An atomic, possibly conditional update (such as INCR or SETNX), on which the key's replicas agree by Paxos. */
  | { readonly kind: 'change'; readonly change: KeyChange; readonly reply: (changed: ChangeReply) => Reply }
  /** Computes the reply from the content of the key. */
  | { readonly kind: 'read'; readonly reply: (content: KeyContent) => Reply }
  /** Read-modify-write: `next` is stored if the key has not changed meanwhile; otherwise `modify` runs again. */
  | {
      readonly kind: 'modify';
      readonly modify: (content: KeyContent) => ModifyResult;
      readonly remote?: RemoteCommand;
    };

/**
 * A read-modify-write of one key by a Lua script. It may be asynchronous, since a slow script runs in another thread.
 */
export interface ScriptPlan {
  readonly kind: 'script';
  readonly modify: (content: KeyContent) => ModifyResult | Promise<ModifyResult>;
  readonly remote?: RemoteCommand | undefined;
}

export interface ModifyResult {
  readonly reply: Reply;
  readonly next?: NextContent;
  /** A partial update, as an alternative to a whole new value: writes `part` into the value at the offset `at`. */
  readonly patch?: { readonly at: number; readonly part: Uint8Array };
  /** What a script has published. */
  readonly messages?: readonly Message[];
}

export interface KeyPlan<Kind = Plan> {
  readonly key: Uint8Array;
  readonly plan: Kind;
}

/**
 * Builds a plan for an atomic update of one key. By default it is unconditional, keeps the expiry and returns no value.
 */
export function planChange(
  change: Partial<KeyChange> & Pick<KeyChange, 'effect'>,
  reply: (changed: ChangeReply) => Reply,
): Plan {
  const defaults = { condition: { kind: 'none' }, expiry: { kind: 'keep' }, tells: 'nothing' } as const;
  return { kind: 'change', change: { ...defaults, ...change }, reply };
}

export const oneIfApplied = ({ applied }: ChangeReply): Reply => (applied ? 1 : 0);

/** The command that stands for a plan at the key's proposer; undefined if the plan runs where it was parsed. */
export function remoteOf(plan: Plan | ScriptPlan | undefined): RemoteCommand | undefined {
  return plan?.kind === 'modify' || plan?.kind === 'script' ? plan.remote : undefined;
}
