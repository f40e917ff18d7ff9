/** The theme has this many colours for lines, `--series-0` and so on. */
const SERIES = 12;

/** The kinds of operation that keep a colour of their own, in the order of the colours. */
const USUAL_KINDS = [
  'get',
  'set',
  'delete',
  'query',
  'getMany',
  'setMany',
  'contains',
  'scan',
  'execute',
  'counterAdd',
  'change',
  'cas',
];

/** What a user of Redis or of MemDB's clients knows an operation by, where that is not its name in the protocol. */
const LABELS: Readonly<Record<string, string>> = {
  contains: 'exists',
  quorumGet: 'get from each replica',
  getMany: 'get many',
  setMany: 'set many',
  deleteMany: 'delete many',
  cas: 'compare and set',
  change: 'string updates (INCR, SET NX…)',
  query: 'reads of atomic databases, collections',
  execute: 'writes to atomic databases, collections',
  spaceQuery: 'reads of spaces',
  spacePinned: 'reads of spaces, from one moment',
  spaceExecute: 'writes to spaces',
  resolve: 'check an outcome',
  counterAdd: 'add to a counter',
  counterAddExpiring: 'add to a counter, expiring',
  counterTryAdd: 'add to a counter, if it fits',
  counterDelete: 'delete a counter',
  counterSurvey: 'check a counter before its deletion',
  counterParts: 'get the parts of a counter',
  counterGet: 'get a counter',
  valueScan: 'scan values',
  counterScan: 'scan counters',
};

export function operationLabel(kind: string): string {
  return LABELS[kind] ?? kind;
}

/** The name of a CSS variable for each of up to twelve kinds in one chart. No two get the same. */
export function operationColors(kinds: readonly string[]): string[] {
  const free = Array.from({ length: SERIES }, (_, at) => at).filter((at) => !kinds.includes(USUAL_KINDS[at] ?? ''));
  return kinds.map((kind) => `--series-${USUAL_KINDS.includes(kind) ? USUAL_KINDS.indexOf(kind) : free.pop()}`);
}
