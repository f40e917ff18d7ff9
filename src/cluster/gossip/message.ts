import type { Member } from '../links/member.js';

/**
 * A gossip message. `members` begins with the sender's own entry, followed by a few rumors. `sequence` matches an
 * answer to its request.
 */
export type SwimMessage =
  /** A direct probe. Answered by `ack`. */
  | { readonly kind: 'ping'; readonly sequence: number; readonly members: readonly Member[] }
  | { readonly kind: 'ack'; readonly sequence: number; readonly members: readonly Member[] }
  /**
   * SWIM's ping-req: asks the receiver to probe `target`. It is always answered, so a missing answer suggests that the
   * requester itself has network trouble.
   */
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
  /** Full state exchange: the sender's whole member list. Answered by `exchanged`, with the receiver's whole list. */
  | { readonly kind: 'exchange'; readonly members: readonly Member[] }
  | { readonly kind: 'exchanged'; readonly members: readonly Member[] };

/** An output of the state machine, for its caller to perform. */
export type SwimAction =
  | { readonly kind: 'send'; readonly to: string; readonly message: SwimMessage }
  /** Something about another member changed; `before` is undefined when it was not known. */
  | { readonly kind: 'changed'; readonly member: Member; readonly before: Member | undefined }
  /** A newer process was started with this node's identity, so this process must stop. */
  | { readonly kind: 'superseded'; readonly by: Member };
