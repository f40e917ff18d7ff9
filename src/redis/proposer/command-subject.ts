import { textBytes } from '@memdb/protocol';
import type { CommandSubject } from '../../inspection/inspection.js';
import type { Span } from '../../model/span.js';
import { firstKeyOf } from '../commands/core/command-facts.js';
import { findSentCommand } from '../commands/table.js';
import { commandHeads } from './sent-commands.js';

/** The first known command among the encoded commands of a `query` or `execute`, which may be malformed. */
export function subjectOfCommands(commands: Span): CommandSubject | undefined {
  for (const { name, args } of commandHeads(commands)) {
    const command = findSentCommand(name);
    if (command === undefined) continue;
    const key = firstKeyOf(command, args);
    return { name: command.name.replace(/^memdb\./, ''), key: key === undefined ? undefined : textBytes(key) };
  }
  return undefined;
}
