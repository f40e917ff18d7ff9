import { isSameOwner } from '../../model/key-owner.js';
import { type Arguments, integerOf, OptionReader, optionOf, syntaxError } from '../commands/core/arguments.js';
import { OK, RedisError, type Reply } from '../commands/core/reply.js';
import type { AllEndpoints, Caller, ClusterQuery } from './all-endpoints.js';
import type { ClientInfo } from './client-info.js';
import { typeFilter } from './client-list.js';

type Filter = (client: ClientInfo) => boolean;

/** Closes the matching connections of the asker's key or application, and counts them. */
export const KILL_CLIENTS: ClusterQuery<number> = {
  name: 'client kill',
  answer({ clients }, killer, args) {
    const filters = args.length === 1 ? [addressFilter(args[0])] : parseFilters(killer, args);
    const victims = clients().filter(
      (one) => isSameOwner(killer.key, one.state.key) && filters.every((fits) => fits(one)),
    );
    for (const victim of victims) {
      if (victim.state.id === killer.id) victim.state.isEnding = true;
      else victim.close(`connection ${killer.id} has sent CLIENT KILL`);
    }
    return victims.length;
  },
};

/** Runs CLIENT KILL with an address or with filters, at all nodes. Throws RedisError. */
export function killClients(endpoints: AllEndpoints, killer: Caller, args: Arguments): Promise<Reply> {
  return endpoints.ask(KILL_CLIENTS, killer, args).then((counts) => {
    const killed = counts.reduce((sum, count) => sum + count);
    if (args.length !== 1) return killed;
    if (killed === 0) throw new RedisError('ERR No such client');
    return OK;
  });
}

function parseFilters(killer: Caller, args: Arguments): Filter[] {
  const filters: Filter[] = [];
  let skipsKiller = true;
  for (const options = new OptionReader(args, 0); !options.isExhausted;) {
    const [option, value] = [options.option(), options.value()];
    if (option !== 'SKIPME') filters.push(parseFilter(option, value));
    else skipsKiller = optionOf(value) === 'YES' || (optionOf(value) !== 'NO' && syntaxError());
  }
  return skipsKiller ? [...filters, ({ state }) => state.id !== killer.id] : filters;
}

function parseFilter(option: string, value: string): Filter {
  switch (option) {
    case 'ID': {
      const id = positiveNumberOf(value, 'ERR client-id should be greater than 0');
      return ({ state }) => state.id === id;
    }
    case 'MAXAGE': {
      const seconds = positiveNumberOf(value, 'ERR maxage should be greater than 0');
      return ({ ageMs }) => ageMs >= 1000 * seconds;
    }
    case 'ADDR':
      return addressFilter(value);
    case 'TYPE':
      return typeFilter(value);
    case 'USER':
      return ({ state }) => state.key?.id === value;
    case 'LADDR':
      throw new RedisError('ERR MemDB has no filter LADDR; use ID, ADDR, TYPE, USER or MAXAGE');
    default:
      return syntaxError();
  }
}

function addressFilter(address: string): Filter {
  return ({ state }) => state.remote === address;
}

function positiveNumberOf(value: string, problem: string): number {
  const number = integerOf(value, problem);
  if (number < 1n) throw new RedisError(problem);
  return Number(number);
}
