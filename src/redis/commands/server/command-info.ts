import { type Arguments, optionOf, syntaxError } from '../core/arguments.js';
import type { Command } from '../core/command.js';
import { fitsArity, keysOf } from '../core/command-facts.js';
import { nameMatcher } from '../core/glob.js';
import { RedisError, type Reply, Status } from '../core/reply.js';
import { helpOf, subcommandOf } from '../core/subcommands.js';
import { docsOf } from './command-docs.js';

/** Implements Redis's COMMAND. */
export function describeCommands(args: Arguments, all: readonly Command[]): Reply {
  if (args.length === 0) return all.map(describeCommand);
  const [, ...rest] = args;
  switch (subcommandOf('command', args)) {
    case 'HELP':
      return helpOf('command');
    case 'COUNT':
      return all.length;
    case 'DOCS':
      return rest.length === 0 ? docsOf(all) : docsOfNames(rest, all);
    case 'GETKEYS':
      return keysOfWords(rest, all);
    case 'LIST':
      return all.filter(parseCommandFilter(rest)).map(({ name }) => name);
    default: {
      const described = new Map<string, Reply>(all.map((command) => [command.name, describeCommand(command)]));
      if (rest.length === 0) return [...described.values()];
      return rest.map((name) => described.get(name.toLowerCase()) ?? null);
    }
  }
}

/** A name may be that of a subcommand, as in `client|id`. */
function docsOfNames(args: Arguments, all: readonly Command[]): Reply {
  const names = [...new Set(args.map((name) => name.toLowerCase()))];
  const wanted = new Set(names.map((name) => name.split('|', 1)[0]));
  const docs = docsOf(all.filter(({ name }) => wanted.has(name)));
  for (const one of [...docs.values()] as Map<string, Map<string, Reply>>[])
    for (const [name, ofSubcommand] of one.get('subcommands') ?? []) docs.set(name, ofSubcommand);
  return new Map(names.filter((name) => docs.has(name)).map((name) => [name, docs.get(name) as Reply]));
}

function keysOfWords([word, ...args]: Arguments, all: readonly Command[]): Reply {
  const wanted = word.toLowerCase();
  const command = all.find(({ name }) => name === wanted);
  if (command === undefined) throw new RedisError('ERR Invalid command specified');
  if (!fitsArity(command.arity, args.length + 1))
    throw new RedisError('ERR Invalid number of arguments specified for command');
  const keys = new Set(keysOf(command, args, 0));
  if (keys.size === 0 && command.group !== 'scripting') throw new RedisError('ERR The command has no key arguments');
  return args.filter((one) => keys.delete(one));
}

/** Parses the FILTERBY clause of COMMAND LIST into a predicate. Throws RedisError on a syntax error. */
function parseCommandFilter(args: Arguments): (command: Command) => boolean {
  if (args.length === 0) return () => true;
  const [word, kind, value] = args;
  if (args.length !== 3 || optionOf(word) !== 'FILTERBY') syntaxError();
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
  const { name, arity, hasMovableKeys } = command;
  const flags = hasMovableKeys ? [...command.flags, 'movablekeys'] : command.flags;
  const keys = command.shardChannels ?? command.keys;
  const categories = aclCategoriesOf(command).map((category) => new Status(`@${category}`));
  return [name, arity, flags.map((flag) => new Status(flag)), ...keys, categories, [], [], []];
}
