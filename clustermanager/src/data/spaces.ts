import type { OperationOptions, RangeOptions, SpaceSize } from '@memdb/client';
import type { Principal } from '../auth/tokens.js';
import { lifetimeOf, type RequestedExpiry } from '../requests/expiry.js';
import { type DataContext, getDataClient } from './data-context.js';
import { type RangeCaller, readRange } from './read-range.js';

/** The calls on whole spaces, over HTTP and gRPC. */

/** The spaces among one page of the main store's keys. */
export async function listSpaces(
  context: DataContext,
  caller: RangeCaller,
  options: Pick<RangeOptions, 'prefix' | 'cursor' | 'timeoutMs'>,
): Promise<{ readonly names: readonly Uint8Array[]; readonly cursor: string | undefined }> {
  const { rows, cursor } = await readRange(context, caller, { ...options, values: false });
  return { names: rows.filter(({ collection }) => collection === 'space').map(({ key }) => key), cursor };
}

/** An absent space has no keys, jobs, receipts or expiry. */
export async function describeSpace(
  context: DataContext,
  principal: Principal,
  name: Uint8Array,
  options?: OperationOptions,
): Promise<Required<SpaceSize> & { readonly expiresAt: Date | undefined }> {
  const space = (await getDataClient(context, principal)).space(name);
  const [size, expiresAt] = await Promise.all([space.size(options), space.expiresAt(options)]);
  return { jobs: 0, receipts: 0, ...size, expiresAt };
}

/** Without an expiry, the space stays. Returns whether it exists. */
export async function expireSpace(
  context: DataContext,
  principal: Principal,
  name: Uint8Array,
  expiry: RequestedExpiry,
  options?: OperationOptions,
): Promise<boolean> {
  const space = (await getDataClient(context, principal)).space(name);
  const lifetime = lifetimeOf(expiry, context.world);
  return lifetime === undefined ? space.persist(options) : space.expire({ ...options, ...lifetime });
}
