import { DATABASES, PARTITIONED_DATABASES } from '@memdb/protocol';
import type { Admin } from '../calls/admin.js';
import type { OperationOptions } from '../options.js';
import { badArgument } from '../request/failures.js';

interface RangeGrants {
  readonly atomicFrom?: number;
  readonly atomicCount?: number;
}

/** The cluster's number of the access key's atomic database `number`. Rejects with MemDbError if the key has fewer. */
export async function findOwnDatabase(admin: Admin, number: number, options: OperationOptions): Promise<number> {
  const { accessKey } = await admin.status(undefined, options);
  const { atomicFrom, atomicCount = PARTITIONED_DATABASES } =
    (accessKey as { readonly grants: RangeGrants } | undefined)?.grants ?? {};
  const count = atomicFrom === undefined ? DATABASES - PARTITIONED_DATABASES : atomicCount;
  if (number < count) return (atomicFrom ?? PARTITIONED_DATABASES) + number;
  throw badArgument(`this access key has the atomic databases 0 to ${count - 1}, and not ${number}.`);
}
