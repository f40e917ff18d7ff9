/** How often failure detection checks its timeouts. */
export const TICK_MS = 200;

/** Length of a SWIM round: one probe, including its indirect probes. */
export const ROUND_MS = 1000;

/**
 * Concurrent probes, evenly spread over the round. Among 100 nodes, a failure goes undetected for more than three
 * rounds in 1 of 20 cases with one probe, and in 1 of 400 with two.
 */
export const PROBES_AT_ONCE = 2;

/** Timeout of a direct probe. Indirect probes then have the rest of the round. */
export const DIRECT_MS = 400;

/** A relay reports within this time whether it reached the target: well before the requester's round ends. */
export const RELAY_MS = 400;

/** Number of members that are asked for an indirect probe (SWIM, section 3.1). */
export const RELAYS = 3;

/**
 * Rounds that a suspect has to refute when other members confirm the suspicion: enough for a node at a tenth of its
 * speed. `suspicionMs` adds one round for each tenfold cluster size, since rumors then travel longer.
 */
const SUSPICION_ROUNDS = 4.5;
/** Factor on that time while no other member confirms the suspicion (Lifeguard, LHA-Suspicion). */
const UNCONFIRMED_SUSPICION_FACTOR = 6;
/** Number of further independent accusers that bring the suspicion timeout down to its minimum. */
export const CONFIRMATIONS = 3;

/** A rumor is retransmitted this many times for each doubling of the cluster size. */
const RETRANSMIT_MULTIPLIER = 3;

/** Interval of full state exchanges in clusters of up to 32. Longer in larger ones, where each costs more. */
const EXCHANGE_MS = 20_000;

/** How often one dead member is contacted. After a network partition each side believes the other dead. */
export const CONTACT_DEAD_MS: number = 5 * ROUND_MS;

/** How long dead and departed nodes are remembered. Members of the topology are never forgotten. */
export const FORGET_MS: number = 24 * 3600 * 1000;

/**
 * Shortest and longest time that a suspect has to refute, with `present` live members. `healthScore` is the health score that
 * it last reported; the worst score makes the shortest time five times as long.
 */
export function suspicionMs(present: number, healthScore: number): { readonly min: number; readonly max: number } {
  const min = (SUSPICION_ROUNDS + Math.log10(present)) * ROUND_MS;
  return { min: min * (1 + healthScore / 2), max: min * UNCONFIRMED_SUSPICION_FACTOR };
}

/** How many times each node passes a rumor on. */
export function retransmitLimit(present: number): number {
  return RETRANSMIT_MULTIPLIER * Math.ceil(Math.log2(present + 1));
}

/** Interval at which a node starts a full state exchange. */
export function exchangeMs(present: number): number {
  return EXCHANGE_MS * Math.max(1, Math.ceil(Math.log2(Math.max(1, present / 32))) + 1);
}
