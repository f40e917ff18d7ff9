import { isAtomicDatabase } from '../../model/database-prefix.js';
import type { Fields, InfoSections } from '../commands/core/command-context.js';
import type { AtomicFacts, ClusterQuery } from './all-endpoints.js';

/** What a node knows about the atomic databases of which the client may read everything. */
export const DESCRIBE_DATABASES: ClusterQuery<readonly AtomicFacts[]> = {
  name: 'databases',
  answer: ({ atomicDatabases }, { key }) =>
    atomicDatabases().filter(({ database }) => key.rights?.allowsAll('read', database) !== false),
};

/** Adds the answers of the nodes to INFO. In an atomic database its fields on eviction are those of that database. */
export function withAtomicDatabases(
  sections: InfoSections,
  all: readonly AtomicFacts[],
  selected: number,
): InfoSections {
  const inOrder = all.toSorted((one, other) => one.database - other.database || one.version - other.version);
  const newest = new Map(inOrder.map((facts) => [facts.database, facts]));
  const lines = [...newest.values()].flatMap(({ database, keys, expiring }) =>
    keys === 0 ? [] : [[`db${database}`, `keys=${keys},expires=${expiring},avg_ttl=0`]],
  );
  const Keyspace = (): Fields => ({ ...sections.Keyspace(), ...Object.fromEntries(lines) });
  if (!isAtomicDatabase(selected)) return { ...sections, Keyspace };
  const { liveBytes = 0, budgetBytes } = newest.get(selected) ?? {};
  const budget = budgetBytes !== undefined && { database_used_memory: liveBytes, database_maxmemory: budgetBytes };
  const evicted = all.reduce((sum, { database, evictions }) => sum + (database === selected ? evictions : 0), 0);
  return {
    ...sections,
    Memory: () => ({ ...sections.Memory(), ...budget }),
    Stats: () => ({ ...sections.Stats(), evicted_keys: evicted }),
    Keyspace,
  };
}
