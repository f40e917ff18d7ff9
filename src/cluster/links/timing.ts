/** How often failure detection checks its timeouts. */
export const TICK_MS = 200;

/** Length of a SWIM round: one probe, including its indirect probes. */
export const ROUND_MS = 1000;

/**
 * Number of SWIM probes that a node runs concurrently, evenly spread over each round. Among 100 nodes, a failure goes
 * undetected for more than three rounds in 1 of 20 cases with one probe, and in 1 of 400 with two.
 */
export const CONCURRENT_PROBES = 2;

/** Timeout of a direct probe. Indirect probes then have the rest of the round. */
export const DIRECT_PROBE_TIMEOUT_MS = 400;

/** Timeout of an indirect probe made for another member: short enough to reply before that member's round ends. */
export const INDIRECT_PROBE_TIMEOUT_MS = 400;

/** Number of members that are asked for an indirect probe (SWIM, section 3.1). */
export const INDIRECT_PROBES = 3;

/**
 * Minimum suspicion timeout in SWIM rounds, reached when other members confirm the suspicion. It lets a node at a tenth
 * of its speed refute in time. `suspicionTimeoutRangeMs` adds one round per tenfold cluster size, since rumors then
 * travel longer.
 */
const SUSPICION_ROUNDS = 4.5;
/** The suspicion timeout is this many times longer while no other member confirms it (Lifeguard, LHA-Suspicion). */
const UNCONFIRMED_SUSPICION_FACTOR = 6;
/** How many other members must confirm a suspicion for its timeout to shrink to the minimum. */
export const CONFIRMATIONS_FOR_SHORTEST_SUSPICION = 3;

/** A rumor is retransmitted this many times for each doubling of the cluster size. */
const RETRANSMIT_MULTIPLIER = 3;

/** Interval of full state exchanges in clusters of up to 32. Longer in larger ones, where each costs more. */
const STATE_EXCHANGE_INTERVAL_MS = 20_000;

/** How often one dead member is contacted. After a network partition each side believes the other dead. */
export const CONTACT_DEAD_INTERVAL_MS: number = 5 * ROUND_MS;

/** How long dead and departed nodes are remembered. Members of the topology are never forgotten. */
export const FORGET_DEAD_AFTER_MS: number = 24 * 3600 * 1000;

/**
 * Minimum and maximum suspicion timeout: the time in which a suspected member must refute, or be declared dead.
 * `liveMembers` is the number of live members. The suspect's last reported `healthScore` raises the minimum up to fivefold.
 */
export function suspicionTimeoutRangeMs(
  liveMembers: number,
  healthScore: number,
): { readonly min: number; readonly max: number } {
  const min = (SUSPICION_ROUNDS + Math.log10(liveMembers)) * ROUND_MS;
  return { min: min * (1 + healthScore / 2), max: min * UNCONFIRMED_SUSPICION_FACTOR };
}

/** How many times each node passes a rumor on. */
export function retransmitLimit(liveMembers: number): number {
  return RETRANSMIT_MULTIPLIER * Math.ceil(Math.log2(liveMembers + 1));
}

/** Interval at which a node starts a full state exchange. */
export function stateExchangeIntervalMs(liveMembers: number): number {
  return STATE_EXCHANGE_INTERVAL_MS * Math.max(1, Math.ceil(Math.log2(Math.max(1, liveMembers / 32))) + 1);
}
