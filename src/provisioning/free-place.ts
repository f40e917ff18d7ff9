import { keyPrefixOf, parseDatabaseSetting, type WireTopology } from '@memdb/protocol';
import { capacitiesOf, loadsOf, partitionOfDatabase, weightsOf } from '../cluster/epochs/application-weights.js';
import { preferenceListsOf } from '../cluster/epochs/epoch-roles.js';
import { DATABASES, databaseKeyPrefix } from '../model/database-prefix.js';
import { DatabaseRange } from '../model/database-range.js';
import { ATOMIC_COUNT_MAX } from '../model/rights.js';
import { CliError, ExitCode } from '../terminal/cli-error.js';
import type { RegistryOptions, RegistryView } from './application-registry.js';
import { requireAllPartitions } from './away-nodes.js';

/** The databases below it are left to access keys without a range. */
const FIRST_DATABASE = 32;

/** Throws `CliError` if the keys file has given out the name, or if it has data. `takenOver` is an access key that may have the name. */
export async function requireFreeName(
  name: string,
  view: RegistryView,
  { client, timeoutMs }: RegistryOptions,
  takenOver?: string,
): Promise<void> {
  const prefix = keyPrefixOf(name);
  const inUse = (why: string): CliError =>
    new CliError('name-in-use', ExitCode.failed, `${why}, or choose another name`);
  const granted = [...view.byNode.values()].map((report) => report.granted);
  if (name !== takenOver && granted.some(({ ranges }) => ranges?.some(({ id }) => id === name)))
    throw inUse(
      `an access key in the keys file is named ${name}. Make it and its data an application with --take-over ${name}`,
    );
  if (granted.some(({ names, leaderlessNames }) => (takenOver === undefined ? names : leaderlessNames).includes(name)))
    throw inUse(`an access key in the keys file is named ${name}, or writes ${prefix}. Remove it`);
  if (view.absent.length > 0) await requireAllPartitions(client, `${name} is not created`);
  for (const scan of [client.keysBytes({ prefix, timeoutMs }), client.countersBytes({ prefix, timeoutMs })])
    for await (const _ of scan) throw inUse(`the cluster has keys or counters that begin with ${prefix}. Delete them`);
}

/** The first of `count` atomic databases without an owner, a setting or a key. Throws `CliError` if there are none. */
export async function findFreeRange(count: number, view: RegistryView, options: RegistryOptions): Promise<number> {
  for (const taken = takenDatabases(view); ;) {
    const first = bestRange(count, taken, view.topology);
    if (first === undefined) throw noFreeRange(count, taken, view);
    const used = await databasesWithKeys(new DatabaseRange(first, count), options);
    if (used.length === 0) return first;
    for (const database of used) taken.add(database);
  }
}

export async function isFreeRange(
  range: DatabaseRange,
  view: RegistryView,
  options: RegistryOptions,
): Promise<boolean> {
  const taken = takenDatabases(view);
  if (range.databases.some((database) => database >= DATABASES || taken.has(database))) return false;
  return (await databasesWithKeys(range, options)).length === 0;
}

/** An empty atomic database has no root key. */
export async function databasesWithKeys(
  { databases }: DatabaseRange,
  { client, timeoutMs }: RegistryOptions,
): Promise<number[]> {
  const found = await Promise.all(
    databases.map((database) => client.contains(databaseKeyPrefix(database), { consistency: 'quorum', timeoutMs })),
  );
  return databases.filter((_, at) => found[at]);
}

function takenDatabases({ topology, byNode, newest }: RegistryView): Set<number> {
  return new Set([
    ...topology.settings.flatMap(({ name }) => parseDatabaseSetting(name)?.database ?? []),
    ...[...byNode.values()].flatMap(({ granted }) => granted.databases),
    ...newest.all.flatMap(({ first, count }) => new DatabaseRange(first, count).databases),
  ]);
}

/** The first database of the range that suits a new application best (docs/design/placement.md#applications). */
export function bestRange(count: number, taken: ReadonlySet<number>, topology: WireTopology): number | undefined {
  const [rows, weights] = [preferenceListsOf(topology.pending ?? topology), weightsOf(topology)];
  const [loads, capacities] = [loadsOf(rows, weights), capacitiesOf(topology.nodes)];
  const homes = (topology.applications?.all ?? []).map(({ first }) => ({
    first,
    node: rows[partitionOfDatabase(topology, first)][0],
  }));
  const choices = gapsOf(taken).flatMap((gap) =>
    gap.databases
      .filter((first) => gap.has(first + count - 1))
      .map((first) => {
        const below = first - gap.first;
        const placesLost = (size: number): number =>
          Math.floor(gap.count / size) - Math.floor(below / size) - Math.floor((gap.count - below - count) / size);
        const partition = partitionOfDatabase(topology, first);
        const fills = rows[partition].map((node) => loads[node] / capacities[node]).sort((a, b) => b - a);
        // Sentinel divides idle databases among their replicas by this remainder.
        const { replicas } = topology;
        const sharers = homes.filter(
          (home) => home.node === rows[partition][0] && (home.first - first) % replicas === 0,
        );
        // No rebalance can mend the first three.
        return {
          first,
          costs: [placesLost(ATOMIC_COUNT_MAX), placesLost(count), weights[partition], ...fills, sharers.length],
        };
      }),
  );
  choices.sort((one, other) => one.costs.map((cost, at) => cost - other.costs[at]).find(Boolean) ?? 0);
  return choices[0]?.first;
}

/** The runs of free databases. */
function gapsOf(taken: ReadonlySet<number>): DatabaseRange[] {
  const ends = [...taken, DATABASES].filter((database) => database >= FIRST_DATABASE).sort((a, b) => a - b);
  return ends.map((end, at) => {
    const first = at === 0 ? FIRST_DATABASE : ends[at - 1] + 1;
    return new DatabaseRange(first, end - first);
  });
}

function noFreeRange(count: number, taken: ReadonlySet<number>, { newest }: RegistryView): CliError {
  const longest = Math.max(...gapsOf(taken).map((gap) => gap.count));
  const [largest] = newest.all.filter((one) => !one.removal && one.count > 1).sort((a, b) => b.count - a.count);
  const ways = [
    ...(longest === 0 ? [] : [`ask for fewer with --databases ${longest}`]),
    ...(largest === undefined
      ? []
      : [
          `let an application give its empty ones back, as with memdb app set ${largest.name} --databases 1, and then ask for --databases ${Math.min(count, largest.count - 1)}`,
        ]),
    'remove an application',
  ];
  const lack = count === 1 ? 'free database' : `${count} free databases in a row`;
  return new CliError('no-free-databases', ExitCode.failed, `the cluster has no ${lack}; ${ways.join('; or ')}`);
}
