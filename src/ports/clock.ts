/** Time as the node sees it. Of all data, only expiry depends on the wall clock. */
export interface Clock {
  /** Milliseconds, fractional, from an arbitrary origin; never goes back. */
  monotonicMs(): number;
  /** Milliseconds since 1970 as the machine believes; may jump either way. For logs and expiry only. */
  wallMs(): number;
  /** Unix milliseconds from which a new time to live counts. For a clock that combines those of several nodes. */
  beginMs?(): number;
}
