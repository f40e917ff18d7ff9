import { type Arguments, optionOf, syntaxError } from './arguments.js';
import type { Command } from './command.js';
import { nameMatcher } from './glob.js';
import { type Reply, Status } from './reply.js';
import { helpOf, subcommandOf } from './subcommands.js';

/** Implements Redis's COMMAND, with its subcommands COUNT, LIST and INFO. */
export function describeCommands(given: Arguments, all: readonly Command[]): Reply {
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
      return rest.map((name) => described.get(name.toLowerCase()) ?? null);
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
      const category = value.toLowerCase();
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
  const { group, flags, isDangerous, script } = command;
  const subjects: string[] = group === 'server' ? [] : [group];
  if (isDangerous) subjects.push('dangerous');
  subjects.push(...['admin', 'blocking'].filter((flag) => flags.includes(flag)));
  if (flags.includes('readonly') && script === undefined) subjects.push('read');
  if (flags.includes('write')) subjects.push('write');
  return [...subjects, flags.includes('fast') ? 'fast' : 'slow'];
}

function describeCommand(command: Command): Reply {
  const { name, arity, flags, keys } = command;
  const categories = aclCategoriesOf(command).map((category) => new Status(`@${category}`));
  return [name, arity, flags.map((flag) => new Status(flag)), ...keys, categories, [], [], []];
}
