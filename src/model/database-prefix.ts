export {
  DATABASE_PREFIX_BYTES,
  DATABASES,
  databaseAt,
  databaseKeyPrefix,
  databaseOfBytes,
  isAtomicDatabase,
  PARTITIONED_DATABASES,
} from '@memdb/protocol';

/**
 * While an atomic database has a key of this name, a restore has not finished it, and it refuses commands
 * (docs/design/backup-format.md#atomic-databases). One character stands for each byte.
 */
export const RESTORE_MARKER = '\xffmemdb-restoring';
