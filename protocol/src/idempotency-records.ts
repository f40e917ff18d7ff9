/** The stored keys under which managers keep idempotency keys and logouts begin so. One character stands for each byte. */
export const IDEMPOTENCY_RECORD_PREFIX = '\xffdb\x00once:';

/** Those of logouts. A full node stores them too. */
export const LOGOUT_RECORD_PREFIX: string = `${IDEMPOTENCY_RECORD_PREFIX}logout:`;
