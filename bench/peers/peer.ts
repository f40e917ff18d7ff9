/** A server or cluster that was started for the benchmark. */
export interface Peer {
  readonly ports: readonly number[];
  readonly pids: readonly number[];
  /** The bytes that one replica has written to its log so far, if the server tells. */
  loggedBytes?(): Promise<number>;
  stop(): Promise<void>;
}
