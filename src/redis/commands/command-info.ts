import { byteText } from '@memdb/protocol';
import { type Arguments, optionOf, syntaxError } from './arguments.js';
import type { Command } from './command.js';
import { nameMatcher } from './glob.js';
import { type Reply, Status } from './reply.js';
import { helpOf, subcommandOf } from './subcommands.js';

/** The commands in each of Redis's ACL categories. A command on a collection names its own; any other command on a key is in `string`. */
const ACL_CATEGORIES: Readonly<Record<string, string>> = {
  keyspace:
    'del unlink exists touch type ttl pttl expiretime pexpiretime expire pexpire expireat pexpireat persist rename renamenx copy scan keys dbsize flushdb flushall',
  connection: 'auth hello quit reset select client readonly readwrite ping echo wait command',
  transaction: 'multi exec discard watch unwatch',
  scripting: 'eval evalsha eval_ro evalsha_ro script',
  pubsub: 'subscribe psubscribe unsubscribe punsubscribe ssubscribe sunsubscribe publish spublish pubsub',
  dangerous: 'keys flushdb flushall info config',
  admin: 'config',
};

/** Implements Redis's COMMAND, with its subcommands COUNT, LIST and INFO. */
export function describeCommands(given: Arguments, commands: ReadonlyMap<string, Command>): Reply {
  const all = [...commands.values()];
  if (given.length === 0) return all.map(describeCommand);
  const [, ...rest] = given;
  // DOCS is left out, so that redis-cli falls back to its built-in help.
  switch (subcommandOf('command', given)) {
    case 'HELP':
      return helpOf('command');
    case 'COUNT':
      return all.length;
    case 'LIST':
      return all.filter(parseCommandFilter(rest)).map(({ name }) => name);
    default: {
      const described = new Map<string, Reply>(all.map((command) => [command.name, describeCommand(command)]));
      if (rest.length === 0) return [...described.values()];
      return rest.map((name) => described.get(byteText(name).toLowerCase()) ?? null);
    }
  }
}

/** Parses the FILTERBY clause of COMMAND LIST into a predicate. Throws RedisError on a syntax error. */
function parseCommandFilter(given: Arguments): (command: Command) => boolean {
  if (given.length === 0) return () => true;
  const [word, kind, value] = given;
  if (given.length !== 3 || optionOf(word) !== 'FILTERBY') syntaxError();
  switch (optionOf(kind)) {
    case 'MODULE':
      return () => false;
    case 'ACLCAT': {
      const category = byteText(value).toLowerCase();
      return (command) => aclCategoriesOf(command).includes(category);
    }
    case 'PATTERN': {
      const matches = nameMatcher(value);
      return ({ name }) => matches(name);
    }
    default:
      return syntaxError();
  }
}

function aclCategoriesOf(command: Command): string[] {
  const { name, kind, flags, keys } = command;
  const subjects = Object.keys(ACL_CATEGORIES).filter((subject) => ACL_CATEGORIES[subject].split(' ').includes(name));
  if (kind === 'keys' && command.category !== undefined) subjects.push(command.category);
  if (flags.includes('blocking')) subjects.push('blocking');
  if (subjects.length === 0 && keys[0] === 1) subjects.push('string');
  if (flags.includes('readonly') && kind !== 'script') subjects.push('read');
  if (flags.includes('write')) subjects.push('write');
  return [...subjects, flags.includes('fast') ? 'fast' : 'slow'];
}

function describeCommand(command: Command): Reply {
  const { name, arity, flags, keys } = command;
  const categories = aclCategoriesOf(command).map((category) => new Status(`@${category}`));
  return [name, arity, flags.map((flag) => new Status(flag)), ...keys, categories, [], [], []];
}
