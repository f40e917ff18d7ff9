import type { Member } from '../links/member.js';

/**
 * A gossip message. `members` begins with the sender's own entry, followed by a few rumors. `sequence` matches an
 * answer to its request.
 */
export type SwimMessage =
  /** A direct probe. Answered by `ack`. */
  | { readonly kind: 'ping'; readonly sequence: number; readonly members: readonly Member[] }
  | { readonly kind: 'ack'; readonly sequence: number; readonly members: readonly Member[] }
  /** Requests a probe of `target`. Always answered by `relayed`, so silence suggests that the requester is at fault. */
  | {
      readonly kind: 'relay';
      readonly sequence: number;
      readonly target: string;
      readonly members: readonly Member[];
    }
  | {
      readonly kind: 'relayed';
      readonly sequence: number;
      readonly reached: boolean;
      readonly members: readonly Member[];
    }
  /** All entries that the sender has. Answered by `exchanged`, with all entries of the receiver. */
  | { readonly kind: 'exchange'; readonly members: readonly Member[] }
  | { readonly kind: 'exchanged'; readonly members: readonly Member[] };

/** An output of the state machine, for its caller to perform. */
export type SwimAction =
  | { readonly kind: 'send'; readonly to: string; readonly message: SwimMessage }
  /** Something about another member changed; `before` is undefined when it was not known. */
  | { readonly kind: 'changed'; readonly member: Member; readonly before: Member | undefined }
  /** A later run of this same node is known, so this process must stop. */
  | { readonly kind: 'superseded'; readonly by: Member };
