/** The first letters of the ranges of a space's tree, in their order (docs/design/log-format.md#spaces). */
export const SpaceRange = { expiries: 'e', names: 'k', definitions: 'x', indexEntries: 'y' } as const;

/** The same for the tree of its jobs (docs/design/log-format.md#jobs). */
export const JobRange = { queues: 'q', receipts: 'r' } as const;
