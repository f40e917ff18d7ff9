/**
 * A coordinator may still withdraw a write that no majority has taken, so it confirms that version to no reader until then
 * (docs/design/quorum.md#writes). These calls name a version by its stamp and the hash of its key.
 */
export interface OwnVersions {
  /** Whether the version is a write of this node that may still be withdrawn. Hot path. */
  isUnconfirmed(counter: number, node: number, hash: number): boolean;
  /** Calls back once an unconfirmed version is confirmed or withdrawn. */
  whenDecided(counter: number, hash: number, done: (isConfirmed: boolean) => void): void;
}

/** Of a node that coordinates no writes yet. */
export const NO_OWN_VERSIONS: OwnVersions = {
  isUnconfirmed: () => false,
  whenDecided: (_counter, _hash, done) => done(true),
};
