import { isSameOwner } from '../../model/key-owner.js';
import type { Timers } from '../../ports/timers.js';
import type { AllEndpoints, Caller, ClusterQuery, Endpoint } from '../admin/all-endpoints.js';
import type { ClientInfo } from '../admin/client-info.js';
import { RedisError } from '../commands/core/reply.js';
import type { Invalidation } from '../events/held-invalidations.js';
import { NO_SUCH_REDIRECT } from '../events/tracking-options.js';

/** Beyond this, the keys that wait for another node become one message about all keys. */
const WAITING_BYTES_MAX: number = 512 * 1024;

/** Only a connection of the same client key or application may hear of its keys. */
function targetOf({ clients }: Endpoint, { key }: Caller, id: number): ClientInfo | undefined {
  return clients(id).find(({ state }) => isSameOwner(key, state.key));
}

/** Its arguments are the id of a connection, and its messages in JSON. The answer says whether that connection is here. */
export const INVALIDATE: ClusterQuery<boolean> = {
  name: 'invalidate',
  answer(endpoint, caller, [id, ...messages]) {
    const target = targetOf(endpoint, caller, Number(id));
    for (const message of messages) target?.tracking.receive(JSON.parse(message));
    return target !== undefined;
  },
};

export interface RedirectOptions {
  readonly endpoints: AllEndpoints;
  readonly timers: Timers;
  readonly caller: Caller;
  readonly id: number;
  /** A message has not arrived. `isClosed`: the target is known to be closed, so that its program has noticed. */
  readonly onLost: (isClosed: boolean) => void;
  readonly onUnexpectedError: (error: unknown) => void;
}

/** Finds the target of a REDIRECT at any node, and returns the function that sends to it. Rejects with a RedisError. */
export async function openRedirect(options: RedirectOptions): Promise<(keys: Invalidation) => void> {
  const { endpoints, timers, caller, id, onLost } = options;
  const local = targetOf(endpoints.own, caller, id);
  if (local !== undefined)
    return (keys) => {
      if (!isSameOwner(caller.key, local.state.key)) onLost(false);
      else if (!local.tracking.receive(keys)) onLost(true);
    };
  const ask = async (messages: readonly string[]): Promise<boolean> =>
    (await endpoints.ask(INVALIDATE, caller, [`${id}`, ...messages])).includes(true);
  if (!(await ask([]))) throw new RedisError(NO_SUCH_REDIRECT);
  let [waiting, bytes] = [[] as string[], 0];
  const flush = async (): Promise<void> => {
    const messages = bytes > WAITING_BYTES_MAX ? ['null'] : waiting;
    [waiting, bytes] = [[], 0];
    if (!(await ask(messages))) onLost(false);
  };
  return (keys) => {
    const message = JSON.stringify(keys);
    bytes += message.length + 1;
    if (waiting.push(message) === 1) timers.endOfTurn(() => void flush().catch(options.onUnexpectedError));
  };
}
