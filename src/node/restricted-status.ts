import { textBytes } from '@memdb/protocol';
import type { Rights } from '../model/rights.js';
import type { NodeStatus } from './status.js';

/** The fields that say nothing of data, or of another access key. A field that is not named here is shown to no restricted key. */
const OPEN_FIELDS = [
  'uuid',
  'number',
  'generation',
  'release',
  'startedAtMs',
  'phase',
  'listeningMs',
  'ready',
  'address',
  'epoch',
  'formats',
  'members',
  'fenced',
  'lag',
  'transfer',
  'waitingChanges',
  'limits',
  'sizeLimits',
  'purgeBlock',
  'hungSyncSeconds',
  'lastBackupAtMs',
];

const NO_KEYS = { keys: 0, expiring: 0, averageTtlMs: 0 };

/** What a restricted client key sees of a node's status: the node's health and room, and the databases that the key may use. */
export function restrictedStatus(status: NodeStatus, rights: Rights): object {
  const { databases, atomicDatabases, keyspace, evictions, storage } = status;
  const isAllowed = ({ database }: { readonly database: number }): boolean => rights.allowsDatabase(database);
  const mayCount = keyspace?.databases.some((_, database) => rights.allowsAll('read', database));
  return {
    ...Object.fromEntries(OPEN_FIELDS.map((name) => [name, status[name]])),
    heldJobs: Object.fromEntries(
      Object.entries(status.heldJobs ?? {}).filter(([queue]) => rights.allowsKey('read', textBytes(queue))),
    ),
    onceSteps: rights.missingAll('read', undefined, 'a backup') === undefined ? status.onceSteps : undefined,
    storage: storage && { accountedBytes: storage.accountedBytes },
    databases: databases.filter(isAllowed),
    atomicDatabases: atomicDatabases.filter(isAllowed),
    evictions: Object.fromEntries(
      Object.entries(evictions ?? {}).filter(([one]) => rights.allowsDatabase(Number(one))),
    ),
    keyspace: mayCount
      ? { ...keyspace, databases: keyspace?.databases.map((one, at) => (rights.allowsAll('read', at) ? one : NO_KEYS)) }
      : undefined,
  };
}
