/** Time as the node sees it. Of all data, only expiry depends on the wall clock. */
export interface Clock {
  /** Milliseconds, fractional, from an arbitrary origin; never goes back. */
  monotonicMs(): number;
  /** Unix milliseconds by the machine's clock; may jump either way. For logs and expiry only. */
  wallMs(): number;
  /** The time, in Unix milliseconds, to which a new TTL is added. For a clock that combines those of several nodes. */
  beginMs?(): number;
}
