import { type RespValue, SpaceCommand } from '@memdb/protocol';
import type { SpacePart } from '../entry.js';
import { ATTEMPTS_MAX } from './attempt.js';
import { isTooLarge, type KeyCommands, orThrow } from './key-commands.js';
import { isPassing } from './settled-relay.js';
import { type BeforeStoring, overOtherValue } from './staged-collection.js';
import { spaceCommit } from './write-commands.js';
import type { WriteOptions } from './write-options.js';

/**
 * Writes a small space in one step. `create` needs its name to be free, `overwrite` leaves other keys of the space alone, and
 * `replace` removes whatever has the name. With `beforeStoring`, an overwrite replaces the space while that guard holds. Returns false
 * if the name is taken, and undefined if the space must be staged.
 */
export async function commitSpace(
  commands: KeyCommands,
  space: SpacePart,
  action: 'create' | 'overwrite' | 'replace',
  options: WriteOptions,
  beforeStoring?: BeforeStoring,
): Promise<boolean | undefined> {
  for (let attempt = 1; ; attempt++) {
    const commit = spaceCommit(space, action !== 'overwrite' || beforeStoring !== undefined, options.nowMs());
    if (commit === undefined) return undefined;
    const guard = action === 'create' ? [SpaceCommand.absent] : await beforeStoring?.();
    const write = (): Promise<RespValue[]> => commands.attempt(space.key, guard ? [guard, commit] : [commit], true);
    try {
      const replies = await overOtherValue(space.key, action === 'replace', options, write);
      if (replies?.length !== 0 || action === 'create') return orThrow(replies ?? []).length > 0;
    } catch (error) {
      if (isTooLarge(error)) return undefined;
      if (!isPassing(error) || attempt >= ATTEMPTS_MAX) throw error;
    }
  }
}
