import { claimIn, decodeLockLine, isTicketId } from '@memdb/protocol';
import type { KeyAddress } from '../key-address.js';
import type { Selection } from '../selection.js';
import { CollectionError } from './key-commands.js';
import { peekKeys, type SpaceSize } from './peek-key.js';
import type { ReadKey } from './read-key.js';
import type { ReadOptions } from './read-options.js';
import { scanSelection } from './scan-database.js';

/**
 * Whether a key of an application is a lock. That belongs to a running program, and is no data: a copy would block the
 * programs of another application, and a removal would let two of them hold it. The claim of a period is data.
 */
export function isHeldLock(found: ReadKey | CollectionError): boolean {
  if (found instanceof CollectionError || found?.kind !== 'key' || found.database !== undefined) return false;
  if (claimIn(found.key, found.value) !== undefined) return false;
  const { buffer, byteOffset, length } = found.value;
  // The search is much quicker than parsing each value.
  return (
    Buffer.from(buffer, byteOffset, length).includes('"leaseMs"') && isTicketId(decodeLockLine(found.value)?.[0].holder)
  );
}

/** The chosen keys of these databases that a source lacks, without the locks of an application. A space comes with its size. */
export async function* surplusKeys(
  options: ReadOptions,
  selection: Selection,
  databases: readonly number[],
  isInSource: (address: KeyAddress) => boolean,
): AsyncGenerator<KeyAddress & { readonly size?: SpaceSize }, void, undefined> {
  async function* others(): AsyncGenerator<KeyAddress, void, undefined> {
    for await (const address of scanSelection(options.client, selection, options.timeoutMs, databases))
      if (!isInSource(address)) yield address;
  }
  for await (const [address, found] of peekKeys(options, others())) {
    const isLock = selection.application !== undefined && found?.kind === 'key' && isHeldLock(found);
    if (found?.kind === 'size') yield { ...address, size: found };
    else if (found !== undefined && !isLock) yield address;
  }
}
