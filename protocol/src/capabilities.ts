/** The cluster format from which on nodes may do each thing. Below it, some member may be of a release that would misread it. */
const FIRST_FORMATS = {
  /** A space that has an expiry of its own keeps its root while it has no keys. */
  emptySpaces: 10,
  /** No scan lists the key that stores an atomic database, and no deletion ends it. Earlier tools find and flush databases that way. */
  hiddenDatabaseKeys: 10,
  /** The tree of a space has marks, and may have indexes and jobs. Nodes offer its changes, guards of ranges, and pins. */
  markedSpaces: 10,
  /** A key remembers the result of a failed write that is one of several in flight, so that a retry gets that result. Adds have terms too. */
  keepsFailures: 10,
  /** The register of a counter says which of its parts have expired, and that a deletion has ended its entries. */
  registerMarks: 10,
  /** The claim of a period has an expiry. Earlier nodes would evict it. */
  expiringClaims: 10,
  /** The line of a lock takes the edit `insert`, so a client may hold most of its waiters back. */
  insertsTickets: 10,
  /** The survey before a purge says which operation ids the purge may forget, so keys with later ones keep their ballots. */
  boundedSurveys: 10,
} as const;

export type Capabilities = Readonly<Record<keyof typeof FIRST_FORMATS, boolean>>;

const BY_FORMAT = Array.from({ length: 1 + Math.max(...Object.values(FIRST_FORMATS)) }, (_, format) =>
  Object.fromEntries(Object.entries(FIRST_FORMATS).map(([name, first]) => [name, format >= first])),
);

/** What a cluster of this format can do. The format 0 is not known yet, and has nothing. Hot path. */
export function capabilitiesOf(format: number): Capabilities {
  return BY_FORMAT[Math.min(format, BY_FORMAT.length - 1)] as Capabilities;
}
