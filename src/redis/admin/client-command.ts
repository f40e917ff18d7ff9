import { type Arguments, optionOf, syntaxError } from '../commands/core/arguments.js';
import { OK, type Reply } from '../commands/core/reply.js';
import { subcommandOf } from '../commands/core/subcommands.js';
import type { ConnectionState } from '../endpoint/connection-state.js';
import type { ReplyOrder } from '../endpoint/reply-order.js';
import type { AllEndpoints } from './all-endpoints.js';
import { killClients } from './client-kill.js';
import { clientLine, LIST_CLIENTS } from './client-list.js';
import { UNBLOCK_CLIENT } from './client-unblock.js';

/** Runs CLIENT for an authenticated connection. Throws RedisError. */
export function runClientCommand(
  endpoints: AllEndpoints,
  state: ConnectionState,
  replies: ReplyOrder,
  args: Arguments,
): Reply | Promise<Reply> {
  const caller = state.asCaller();
  switch (subcommandOf('client', args)) {
    case 'INFO':
      return endpoints.own
        .clients(caller.id)
        .map((own) => clientLine(own, caller.range))
        .join('');
    case 'LIST':
      return endpoints.ask(LIST_CLIENTS, caller, args.slice(1)).then((lists) => lists.join(''));
    case 'KILL':
      return killClients(endpoints, caller, args.slice(1));
    case 'REPLY':
      replies.setMode((['ON', 'OFF', 'SKIP'] as const).find((mode) => mode === optionOf(args[1])) ?? syntaxError());
      return OK;
    case 'UNBLOCK':
      return endpoints.ask(UNBLOCK_CLIENT, caller, args.slice(1)).then((ended) => Number(ended.includes(true)));
    default:
      return state.run('client', args);
  }
}
