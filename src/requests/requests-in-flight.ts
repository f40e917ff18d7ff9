import type { WireTopology } from '@memdb/protocol';

/**
 * The requests of one kind that this node coordinates, while they wait for replicas. The node keeps all kinds in one list, and
 * passes each of these events to each kind.
 */
export interface RequestsInFlight {
  /** The number of requests that are not answered yet. */
  readonly pending: number;
  /** The node has entered a new epoch, in which earlier answers no longer count (docs/design/membership.md#epochs). */
  onEpoch(topology: WireTopology): void;
  /** A member has gone silent. Requests should ask other replicas, but must not fail, since it may still answer. */
  onSilent(member: number): void;
  /** A member has become unreachable. */
  onLost(member: number): void;
  /** This node's log is durable up to `lsn`. */
  onDurable(lsn: number): void;
  /** Ends the requests that are overdue, and hedges those that are late. */
  sweep(nowMs: number): void;
}
