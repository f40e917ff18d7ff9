/** Members tracked by gossip, former ones too: twice the largest topology. About 400 bytes each, so under 1 MiB. */
export const MEMBERS_MAX = 2048;

/**
 * Rumors per gossip message: 64 × 130 bytes, so 8 KiB at most, and none while nothing changes. When a network partition
 * heals, or many nodes start together, there are as many rumors as members.
 */
export const RUMORS_PER_MESSAGE_MAX = 64;
