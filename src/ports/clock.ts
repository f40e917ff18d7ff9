/** The node's monotonic and wall clocks. The wall clock affects stored data only through key expiry. */
export interface Clock {
  /** Milliseconds, fractional, from an arbitrary origin; never goes back. */
  monotonicMs(): number;
  /** Unix milliseconds by the machine's clock; may jump either way. For logs and expiry only. */
  wallMs(): number;
  /**
   * The Unix time in milliseconds from which a new TTL counts. Only a clock that accounts for skew between nodes
   * implements it; otherwise `wallMs` is used.
   */
  beginMs?(): number;
}
