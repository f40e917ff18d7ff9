import type { Command } from '../core/command.js';
import { type Reply, Status } from '../core/reply.js';
import { findSubcommands } from '../core/subcommands.js';

/** COMMAND DOCS, from which redis-cli takes its help and hints. */

interface Argument {
  readonly name: string;
  readonly type: 'key' | 'string' | 'pure-token' | 'oneof' | 'block';
  readonly token?: string;
  readonly parts?: readonly Argument[];
  readonly flags?: readonly string[];
}

const KEY_NAMES = ['key', 'source', 'destination'];
/** The groups whose names differ from their ACL categories. */
const GROUP_NAMES: Readonly<Record<string, string>> = {
  keyspace: 'generic',
  sortedset: 'sorted-set',
  transaction: 'transactions',
};

export function docsOf(commands: readonly Command[]): Map<string, Reply> {
  return new Map(commands.map((command) => [command.name, docsOfCommand(command)]));
}

function docsOfCommand({ name, group, usage }: Command): Reply {
  const docsOfUsage = (parameters: string, summary: string): Map<string, Reply> => {
    const docs = new Map<string, Reply>().set('summary', summary).set('group', GROUP_NAMES[group] ?? group);
    const whole = parseChoice([...(parameters.match(/[[\]()]|(?:<[^>]*>|[^\s[\]()])+/g) ?? [])]);
    const all = whole.type === 'block' && whole.flags === undefined ? (whole.parts ?? []) : [whole];
    return all.length === 0 ? docs : docs.set('arguments', all.map(replyOf));
  };
  const subcommands = Object.entries(findSubcommands(name) ?? {});
  if (subcommands.length === 0) return docsOfUsage(usage[0] ?? '', usage[1] ?? '');
  const described = subcommands.map(
    ([word, [, parameters, summary]]) => [`${name}|${word.toLowerCase()}`, docsOfUsage(parameters, summary)] as const,
  );
  return docsOfUsage('', 'Takes a subcommand.').set('subcommands', new Map(described));
}

/** Takes words up to the closing bracket. */
function parseChoice(words: string[]): Argument {
  const choices: Argument[][] = [[]];
  for (let word = words.shift(); word !== undefined && word !== ']' && word !== ')'; word = words.shift()) {
    const sequence = choices[choices.length - 1];
    if (word === '|') choices.push([]);
    else if (word === '...') sequence.push(flagged(sequence.pop() as Argument, 'multiple'));
    else if (word === '[') sequence.push(flagged(parseChoice(words), 'optional'));
    else sequence.push(word === '(' ? parseChoice(words) : joined('oneof', word.split('|').map(parseWord)));
  }
  return joined(
    'oneof',
    choices.map((parts) => joined('block', parts)),
  );
}

function parseWord(word: string): Argument {
  const name = word.replace(/^<(.*)>$/, '$1').replaceAll(' ', '-');
  if (name === name.toUpperCase()) return { name: name.toLowerCase(), type: 'pure-token', token: name };
  return { name, type: KEY_NAMES.includes(name) ? 'key' : 'string' };
}

function joined(type: 'oneof' | 'block', parts: readonly Argument[]): Argument {
  return parts.length === 1 ? parts[0] : { name: parts.map(({ name }) => name).join('-'), type, parts };
}

function flagged(argument: Argument, flag: string): Argument {
  return { ...argument, flags: [...(argument.flags ?? []), flag] };
}

function replyOf({ name, type, token, parts, flags }: Argument): Reply {
  const reply = new Map<string, Reply>().set('name', name).set('type', type);
  if (token !== undefined) reply.set('token', token);
  if (flags !== undefined)
    reply.set(
      'flags',
      flags.map((flag) => new Status(flag)),
    );
  return parts === undefined ? reply : reply.set('arguments', parts.map(replyOf));
}
