import { Command, Help, type Option } from 'commander';
import { commandsFor } from '../../../src/cli/command-table.js';
import type { CliContext } from '../../../src/cli/context/cli-context.js';
import { FINE_POINTS } from '../../../src/cli/fine-points.js';
import { TASKS } from '../../../src/cli/overview.js';
import { literal, pageAfterItsBeginning } from './markdown.js';

/** An option that so many commands have, with the same words, is explained once. */
const SHARED_FROM = 8;
const help: Help = new Help();

export async function commandLine(): Promise<Command> {
  const program = new Command('memdb');
  // Only a command that runs uses its context.
  for (const register of await commandsFor([])) register(program, {} as CliContext);
  return program;
}

/** All commands below `parent`, by their whole names, such as `app create`. */
export function commandsBelow(parent: Command, prefix = ''): [string, Command][] {
  return parent.commands.flatMap((command): [string, Command][] => {
    const name = prefix + command.name();
    return [[name, command], ...commandsBelow(command, `${name} `)];
  });
}

const itemOf = (option: Option): string => `- \`${option.flags}\`: ${literal(help.optionDescription(option))}`;
const optionsOf = (command: Command): Option[] => command.options.filter(({ hidden }) => !hidden);

/** The items of the shared options. Each flag has one at most. */
function sharedItems(commands: readonly Command[]): string[] {
  const options = commands.flatMap(optionsOf);
  const items = options.map(itemOf);
  const isShared = (_: Option, at: number): boolean => items.filter((item) => item === items[at]).length >= SHARED_FROM;
  return [
    ...new Map(
      options
        .filter(isShared)
        .reverse()
        .map((option) => [option.long, itemOf(option)]),
    ).values(),
  ].sort();
}

function sectionOf(name: string, command: Command, shared: readonly string[]): string[] {
  const options = optionsOf(command);
  if (command.commands.length > 0 && options.length === 0) return [];
  const flags = options.filter((option) => shared.includes(itemOf(option))).map(({ long }) => `[${long}]`);
  const usage = [name, ...flags, command.usage().replace('[options]', '').trim()].join(' ').trim();
  const items = [
    ...command.registeredArguments
      .filter(({ description }) => description)
      .map((one) => `- \`${one.name()}\`: ${literal(help.argumentDescription(one))}`),
    ...options.map(itemOf).filter((item) => !shared.includes(item)),
  ];
  const more = name in FINE_POINTS ? ' Its `--help` says more.' : '';
  return [`### memdb ${name}`, `\`${usage}\`: ${literal(command.description())}.${more}`, items.join('\n')];
}

export async function commandsPage(): Promise<string> {
  const commands = commandsBelow(await commandLine());
  const shared = sharedItems(commands.map(([, command]) => command));
  const sectionsOf = (first: string): string[] =>
    commands
      .filter(([name]) => name.split(' ')[0] === first)
      .flatMap(([name, command]) => sectionOf(name, command, shared));
  return pageAfterItsBeginning('docs/reference/commands.md', [
    '## Shared options',
    'Options in brackets have these meanings:',
    shared.join('\n'),
    ...Object.entries(TASKS).flatMap(([task, names]) => [`## ${task}`, ...Object.keys(names).flatMap(sectionsOf)]),
  ]);
}
