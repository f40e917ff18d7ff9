import type { KeyChange } from '@memdb/protocol';
import { RedisError } from '../core/reply.js';
import { copy, type NotCopied, type Place } from '../keys/key-copies.js';

const ATTEMPTS_MAX = 100;

/** Older proposers know no claims. The source is deleted if it is unchanged, and otherwise copied again. */
export async function moveUnclaimed(
  source: Place,
  destination: Place,
  replaces: boolean,
): Promise<'moved' | NotCopied> {
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const stamp = await copy(source, destination, replaces || attempt > 0);
    // If somebody else has deleted the source meanwhile, the copy may be all that is left of it.
    if (typeof stamp === 'string') return attempt === 0 ? stamp : 'moved';
    const removal: KeyChange = {
      condition: { kind: 'stamp', stamp },
      effect: { kind: 'remove' },
      expiry: { kind: 'keep' },
      tells: 'nothing',
    };
    if ((await source.database.change(source.key, removal)).applied) return 'moved';
  }
  throw new RedisError(
    'ERR others change the source all the time; it stays, and the destination has an earlier version of it',
  );
}
