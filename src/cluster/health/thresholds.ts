/**
 * Every threshold by which a node judges its peers and its own disk, each group from the quickest on (docs/design/proposers.md#health).
 * Times leave out the node's own pauses. Requests give up after `limits.request_timeout`, and gossip has its own timing.
 */
export const THRESHOLDS = {
  // The silence of a peer. Routing gives up on it after `cluster.silent_after`, before requests do.
  /** It is pinged, when it owes an answer and when it does not. */
  pingOwingAfterMs: 80,
  pingIdleAfterMs: 300,
  /** It owes an answer, and gets no further operations. A distant peer has at least `roundTrips`. */
  unresponsiveAfterMs: 500,
  roundTrips: 4,
  /** So many bytes on their way explain a delay. */
  backlogBytes: 262_144,
  /** It has not answered a ping, and quorums do without it. */
  unreachableAfterMs: 800,
  /** It has said that it is busy, and gets twice its longest recent pause, but no more than this. Its successor will only have more to do. */
  busyUnresponsiveAfterMs: 1800,
  /** The connection that it has dialled no longer counts, if it does not answer either. */
  callerGoneAfterMs: 2000,
  /** It is pinged by a resting node with which it shares no data. The reports of its partners end that rest sooner. */
  pingUnneededAfterMs: 4000,
  /** It is dialled again. It may have restarted unnoticed, and TCP needs 15 minutes to give up. */
  redialAfterMs: 4500,

  // A slow link.
  /** A link in use is probed this often. A probe stalls if it takes so much longer than two round trips, as after a lost packet. */
  probeEveryMs: 100,
  stallAfterMs: 150,
  /** A link counts as stalling when it has been cut for so long, or for a while after the second of two stalls. */
  lastingAfterMs: 1500,
  stallingForMs: 2500,
  stallsWithinMs: 5000,
  /** It is then taken to have this round trip. That counts against a replica that would take keys for longer. */
  stalledRoundTripMs: 1000,
  distrustForMs: 10_000,
  /** A holder loses its keys to a replica at which an operation takes less than this share of the time. */
  quickerShare: 0.33,

  // A node is busy from its second pause of this length, or of a shorter `cluster.silent_after`, within that time. One alone may have been a freeze.
  pauseMs: 120,
  busyForMs: 15_000,

  // A disk.
  /** A refusal for lack of space counts for so long. Afterwards a round finds out whether there is space again. */
  fullForMs: 500,
  /** The log has had no prepared file. */
  preparingAfterMs: 500,
  /** A sync runs for so many times `cluster.silent_after`, and twice as long as recent ones: the node leaves its work to others. */
  stalledAfterSilences: 1.5,
  /** After this share of that time the node reports its disk as slow, so that no partner counts on it to take over. */
  slowShare: 0.66,
  /** It still runs: deletions and purges do without the node, and then the node is not ready. */
  hungAfterMs: 1500,
  unreadyAfterMs: 5000,

  // Flap damping.
  /** A member's penalty grows while it has a bad link or disk, and fades so many times more slowly. A restart counts too. */
  restartPenaltyMs: 400,
  penaltyMsMax: 2500,
  fadingFactor: 8,
  /** A member gets atomic databases when it has been sound for so long. That doubles if it loses them again before it is forgiven. */
  holdDownMsMin: 4000,
  forgivenAfterMs: 120_000,
  holdDownMsMax: 600_000,
} as const;
