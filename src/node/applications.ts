import { type ApplicationsReport, NO_APPLICATIONS, type WireApplication, type WireTopology } from '@memdb/protocol';
import { ApplicationKeys, digestOfRoot } from '../config/application-keys.js';
import type { SharedKey } from '../config/key-ring.js';
import { DatabaseRange } from '../model/database-range.js';
import { keyIdOfApplication, ownerOfApplicationKey } from '../model/key-owner.js';
import type { Rights } from '../model/rights.js';
import type { ClusterComponents } from './cluster-components.js';
import type { NodeKeys, NodeOptions } from './options.js';
import type { NodeState } from './status.js';

/** The same options, in which every door also finds the access keys of the applications. */
export function withApplicationKeys(options: NodeOptions, topology: () => WireTopology | undefined): NodeOptions {
  const { keys, redis } = options;
  const derived = new ApplicationKeys();
  const all = (): readonly SharedKey[] => derived.of(keys.preferred('apps')?.secret, topology()?.applications?.all);
  const find = (id: string): SharedKey | undefined => all().find((key) => key.id === id);
  return {
    ...options,
    keys: {
      secret: (role, id) => (role === 'client' ? find(id)?.secret : undefined) ?? keys.secret(role, id),
      rights: (id) => find(id)?.rights ?? keys.rights(id),
      preferred: (role) => keys.preferred(role),
      all: (role) => keys.all(role),
      report: () => keys.report(),
    },
    redis: redis && { ...redis, clientKeys: () => [...redis.clientKeys(), ...all()] },
  };
}

/** The databases that applications have in `next` and had not in `last`, which may have belonged to others before. */
export function rangesOfNewApplications(last: WireTopology | undefined, next: WireTopology): DatabaseRange[] {
  const ownerOf = ({ name, salts }: WireApplication): string =>
    ownerOfApplicationKey(keyIdOfApplication(name, salts[0] ?? ''));
  const counts = new Map(last?.applications?.all.map((one) => [ownerOf(one), one.count]));
  return (next.applications?.all ?? []).flatMap((one) => {
    const known = counts.get(ownerOf(one)) ?? 0;
    return one.count > known ? new DatabaseRange(one.first + known, one.count - known) : [];
  });
}

export function reportApplications(
  { epochs, replication, remover }: ClusterComponents,
  { keys, redis }: NodeOptions,
): ApplicationsReport {
  const { applications } = replication;
  const root = keys.preferred('apps');
  return {
    ...(epochs.current.applications ?? NO_APPLICATIONS),
    usedBytes: applications.usedBytes,
    nearLimit: applications.nearLimit,
    emptied: remover.emptied,
    rootDigest: root && digestOfRoot(root.secret),
    granted: grantedBy(keys),
    redis: redis?.advertised,
    redisPorts: redis?.advertisedPorts,
    spareBytes: applications.spareBytesBeside(replication.indexRoom.expectedGrowthBytes),
    warning: applications.warning,
  };
}

export function applicationWarnings({ topology, replication }: NodeState, keys: NodeKeys): string[] {
  const { all } = topology?.applications ?? NO_APPLICATIONS;
  const { databases } = grantedBy(keys);
  const shared = all.filter(({ first, count }) => databases.some((one) => one >= first && one < first + count));
  return [
    ...(all.length > 0 && keys.preferred('apps') === undefined
      ? ['no application can connect, since the keys file has no key of role "apps": copy that of another node']
      : []),
    ...shared.map(
      ({ name }) =>
        `the keys file gives out databases of the application ${name}: remove that access key once no program uses it, or give it others`,
    ),
  ].concat(replication?.applications.warning ?? []);
}

function grantedBy(keys: NodeKeys): ApplicationsReport['granted'] {
  const restricted = keys.all('client').flatMap(({ rights }) => rights ?? []);
  const databases = restricted.flatMap(({ range, grants }) =>
    range.isAll ? (grants.databases ?? []) : range.databases,
  );
  const namesOf = (all: readonly Rights[]): string[] => [
    ...new Set(
      all.flatMap(({ keyId, grants }) => [keyId, ...(grants.write ?? []).map((prefix) => prefix.split(':')[0])]),
    ),
  ];
  const ranges = restricted
    .filter(({ range }) => !range.isAll)
    .map((rights) => {
      const { first, count } = rights.range;
      return {
        id: rights.keyId,
        first,
        count,
        isLimited: rights.grants.flush === false || !rights.allowsAll('write', first),
      };
    });
  const leaderlessNames = namesOf(restricted.filter(({ range }) => range.isAll));
  return { databases: [...new Set(databases)], names: namesOf(restricted), ranges, leaderlessNames };
}
