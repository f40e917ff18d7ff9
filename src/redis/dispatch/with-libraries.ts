import type { CommandContext } from '../commands/core/command-context.js';
import { Libraries } from '../commands/functions/libraries.js';
import { StoredLibraries } from '../commands/functions/stored-libraries.js';
import type { Route } from './order.js';

/** The way of commands that call functions. If the libraries must be read first, it has the keys and order of `meanwhile`. */
export function routeWithLibraries(
  context: CommandContext,
  meanwhile: Omit<Route, 'start'>,
  routeWith: (libraries: Libraries) => Route,
): Route {
  const { libraryReads: reads, local, allDatabases } = context;
  const { usable } = reads;
  if (usable instanceof Libraries) return routeWith(usable);
  const start: Route['start'] = async () =>
    routeWith(await (reads.usable ?? reads.add(new StoredLibraries(allDatabases(), local).read()))).start();
  return { ...meanwhile, start };
}
