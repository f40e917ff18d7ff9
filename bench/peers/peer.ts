/** A server or cluster that was started for the benchmark. */
export interface Peer {
  readonly ports: readonly number[];
  readonly pids: readonly number[];
  stop(): Promise<void>;
}
