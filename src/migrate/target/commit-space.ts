import { type RespValue, SpaceCommand } from '@memdb/protocol';
import type { SpacePart } from '../entry.js';
import { ATTEMPTS_MAX } from './attempt.js';
import { isTooLarge, type KeyCommands, orThrow } from './key-commands.js';
import { isPassing } from './settled-relay.js';
import { overOtherValue } from './staged-collection.js';
import { spaceCommit } from './write-commands.js';
import type { WriteOptions } from './write-options.js';

/**
 * Writes a small space in one step. `create` needs its name to be free, `overwrite` leaves other keys of the space alone, and
 * `replace` removes whatever has the name. Returns false if the name is taken, and undefined if the space must be staged.
 */
export async function commitSpace(
  commands: KeyCommands,
  space: SpacePart,
  action: 'create' | 'overwrite' | 'replace',
  options: WriteOptions,
): Promise<boolean | undefined> {
  for (let attempt = 1; ; attempt++) {
    const commit = spaceCommit(space, action !== 'overwrite', options.nowMs());
    if (commit === undefined) return undefined;
    const guarded = action === 'create' ? [[SpaceCommand.absent], commit] : [commit];
    const write = (): Promise<RespValue[]> => commands.attempt(space.key, guarded, true);
    try {
      return orThrow((await overOtherValue(space.key, action === 'replace', options, write)) ?? []).length > 0;
    } catch (error) {
      if (isTooLarge(error)) return undefined;
      if (!isPassing(error) || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}
