export { type CopysetInput, placeInCopysets } from './copysets/place-in-copysets.js';
export { fairShares } from './fair-share.js';
export { type Movement, movement } from './movement.js';
export { place } from './place.js';
export { orderOwners } from './preference-order.js';
export type { NamedPlacement, Placement, PlacementInput, RingNode } from './topology.js';
