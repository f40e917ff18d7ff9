/** The cluster format from which on nodes may do each thing. Below it, some member may be of a release that would misread it. */
const FIRST_FORMATS = {
  /** A plain write is never seen again after it was overwritten: a repeat takes a round, and only an unseen write gets a second stamp. */
  writesOnce: 9,
  /** A serial state says whether only plain writes have made its value, and the policy `lru` then evicts it. */
  plainValues: 9,
  /** A counter's entries count in the results and limits of its serial adds. Promises bring them, and reads bring the register's ballot. */
  oneCounterSum: 9,
  /** Nodes serve `counterSurvey`, and a client's `counterDelete` with an operation id. */
  serialCounterDeletions: 9,
  /** A `change` can edit the line of a lock. */
  lineEdits: 9,
  /** Nodes serve `deleteMany`, and compare the versions of a `getMany` in one frame. */
  wholeBatches: 9,
  /** A key's list of operation ids may have a summary for each session, in place of ids that it has dropped. */
  idSummaries: 9,
  /** Nodes erase deleted values together, on a schedule or on `compact`. */
  erasure: 9,
  /** A replica serves `databasePages`. */
  databaseSnapshots: 9,
  /** A node serves `valueScan`. */
  valueScans: 9,
  /** Nodes serve `spaceQuery`, `spaceExecute` and `memdb.change`, and `memdb.add` takes an expiry. */
  spaces: 9,
} as const;

export type Capabilities = Readonly<Record<keyof typeof FIRST_FORMATS, boolean>>;

const BY_FORMAT = Array.from({ length: 1 + Math.max(...Object.values(FIRST_FORMATS)) }, (_, format) =>
  Object.fromEntries(Object.entries(FIRST_FORMATS).map(([name, first]) => [name, format >= first])),
);

/** What a cluster of this format can do. The format 0 is not known yet, and has nothing. Hot path. */
export function capabilitiesOf(format: number): Capabilities {
  return BY_FORMAT[Math.min(format, BY_FORMAT.length - 1)] as Capabilities;
}
