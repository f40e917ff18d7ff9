import type { CommandSubject } from '../inspection/inspection.js';
import type { Span } from '../model/span.js';
import { POP_COMMAND } from './commands/collections/pops.js';
import { firstKeyOf } from './commands/first-key.js';
import { decodeCommands, findAtomicCommand } from './sent-commands.js';

/** `memdb.pop` has its keys after this many other arguments. */
const POP_OPTIONS = 4;

/** The first known command among the encoded commands of a `query` or `execute`, which may be malformed. */
export function subjectOfCommands(commands: Span): CommandSubject | undefined {
  for (const [name, ...given] of decodeCommands(commands)) {
    const command = name === undefined ? undefined : findAtomicCommand(name);
    if (command === undefined) continue;
    const key = command === POP_COMMAND ? given[POP_OPTIONS] : firstKeyOf(command, given);
    return { name: command.name.replace(/^memdb\./, ''), key };
  }
  return undefined;
}
