/** `memdb.claim key verb token`, by which a RENAME holds its source still (PROTOCOL.md, "Commands"). */
export const CLAIM = 'memdb.claim';

export type ClaimVerb = 'take' | 'keep' | 'free' | 'delete' | 'ask';

/** A token is a number from 1 to this. */
export const CLAIM_TOKEN_MAX: number = 2 ** 31 - 1;

/** How long a claim holds up other writes unless it is renewed. That is less than they may wait by default. */
export const CLAIM_MS = 1000;
