/** The node numbers of a server's processes, in their order. */
type Server = readonly number[];

/** The replicas of one partition on servers with equally many processes. They all go to the same process of each. */
interface Bundle {
  readonly partition: number;
  readonly servers: readonly Server[];
  /** For each process, how much it is worth to use it: 0 if no data is there. */
  readonly worth: readonly number[];
  /** The processes that pair up with those of smaller servers. */
  readonly allowed: readonly number[];
  process: number;
}

/** A server whose processes have just changed follows the others, so its data counts for less than any one of theirs. */
const WORTH_ON_CHANGED_SERVER: number = 1 / 8;

/**
 * Divides each server's partitions evenly among its processes, so that processes pair up
 * (docs/design/placement.md#processes-pair-up). Partitions stay where they are as far as that allows.
 *
 * @param rows the servers of each partition
 * @param before the nodes that hold each partition now
 * @returns the nodes of each partition
 */
export function pairProcesses(
  rows: readonly (readonly Server[])[],
  before: readonly (readonly number[])[],
): number[][] {
  const holders = new Set(before.flat());
  const worthOn = (server: Server): number => (server.every((node) => holders.has(node)) ? 1 : WORTH_ON_CHANGED_SERVER);
  /** For each partition: the process that it has on servers with a given number of processes. */
  const chosen = rows.map(() => new Map([[1, 0]]));
  const counts = new Set(rows.flatMap((row) => row.map(({ length }) => length)));
  for (const count of [...counts].filter((each) => each > 1).sort((a, b) => a - b)) {
    const processes = Array.from({ length: count }, (_, process) => process);
    const bundles = rows.flatMap((row, partition): Bundle[] => {
      const servers = row.filter(({ length }) => length === count);
      if (servers.length === 0) return [];
      const worth = processes.map(() => 0);
      for (const server of row.filter(({ length }) => length % count === 0)) {
        const holder = server.findIndex((node) => before[partition].includes(node));
        if (holder >= 0) worth[holder % count] += worthOn(server);
      }
      // Beside a server with two processes, the first and third of four share the partitions of its first.
      const [divisor, rest] = [...chosen[partition]].findLast(([fewer]) => count % fewer === 0) ?? [1, 0];
      const allowed = processes.filter((process) => process % divisor === rest);
      return [{ partition, servers, worth, allowed, process: -1 }];
    });
    balance(bundles);
    for (const { partition, process } of bundles) chosen[partition].set(count, process);
  }
  return rows.map((row, partition) => row.map((server) => server[chosen[partition].get(server.length) ?? 0]));
}

/** Gives each bundle a process. Then moves bundles, the cheapest first, while that lowers the sum of the squared loads. */
function balance(bundles: readonly Bundle[]): void {
  const loads = new Map<number, number>();
  const loadOf = ({ servers }: Bundle, process: number): number =>
    servers.reduce((sum, server) => sum + (loads.get(server[process]) ?? 0), 0);
  const count = ({ servers, process }: Bundle, change: number): void => {
    for (const server of servers) loads.set(server[process], (loads.get(server[process]) ?? 0) + change);
  };
  const put = (bundle: Bundle, process: number): void => {
    if (bundle.process >= 0) count(bundle, -1);
    bundle.process = process;
    count(bundle, 1);
  };
  const byWorth = bundles.toSorted((a, b) => Math.max(...b.worth) - Math.max(...a.worth));
  for (const bundle of byWorth) {
    const { allowed, worth } = bundle;
    put(
      bundle,
      allowed.reduce((a, b) => ((worth[b] - worth[a] || loadOf(bundle, a) - loadOf(bundle, b)) > 0 ? b : a)),
    );
  }
  byWorth.reverse();
  const evenOut = (order: readonly Bundle[], choicesOf: (bundle: Bundle) => readonly number[]): void => {
    // Large differences go first, or a process would give away partitions and then be given others.
    for (let gap = bundles.length; gap >= 1;) {
      let widest = 0;
      for (const bundle of order) {
        const to = choicesOf(bundle).reduce((a, b) => (loadOf(bundle, b) < loadOf(bundle, a) ? b : a));
        const excess = loadOf(bundle, bundle.process) - loadOf(bundle, to) - bundle.servers.length;
        if (excess >= gap) put(bundle, to);
        widest = Math.max(widest, excess);
      }
      gap = Math.ceil(widest * 0.75);
    }
  };
  evenOut(byWorth, ({ allowed }) => allowed);
  // Processes have equal memory, so even loads come before the pairing with smaller servers.
  evenOut(
    byWorth.toSorted((a, b) => a.worth[a.process] - b.worth[b.process]),
    ({ worth }) => [...worth.keys()].sort((a, b) => worth[b] - worth[a]),
  );
}
