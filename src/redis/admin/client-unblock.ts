import { isSameOwner } from '../../model/key-owner.js';
import { integerOf, optionOf, syntaxError } from '../commands/core/arguments.js';
import { RedisError } from '../commands/core/reply.js';
import type { ClusterQuery } from './all-endpoints.js';

/** `CLIENT UNBLOCK id [TIMEOUT|ERROR]`, for a connection of the asker's key or application. Answers whether it has ended a wait. */
export const UNBLOCK_CLIENT: ClusterQuery<boolean> = {
  name: 'client unblock',
  answer({ clients }, { key }, [id = '', word = 'TIMEOUT', ...more]) {
    if (more.length !== 0) syntaxError();
    const reason = optionOf(word);
    if (reason !== 'TIMEOUT' && reason !== 'ERROR')
      throw new RedisError('ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR');
    const client = clients(Number(integerOf(id))).find(({ state }) => isSameOwner(key, state.key));
    return client?.unblock(reason === 'ERROR' ? 'error' : 'timeout') === true;
  },
};
