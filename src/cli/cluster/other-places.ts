import { MemDbError } from '@memdb/protocol';
import { quoteText } from '../../model/control-characters.js';
import type { JsonObject } from '../../terminal/json-value.js';
import type { CliContext } from '../context/cli-context.js';
import { hasKeyPrefix } from './client-views.js';
import type { Place } from './place.js';

/** Tells a user who has looked in one place of an application that another has the key. The results are fields for `--json`. */

interface Hint {
  /** The command has changed the key in its own place. */
  readonly isWrite?: boolean;
  /** The command that reaches the Redis store, if this one does not. */
  readonly command?: string;
  /** How to reach the main store. */
  readonly toMainStore?: string;
}

export function noteKeyElsewhere(context: CliContext, place: Place, key: string, hint: Hint = {}): Promise<JsonObject> {
  const what = hint.isWrite ? `its own key ${quoteText(key)}, which stays as it is` : `the key ${quoteText(key)}`;
  // An atomic database refuses the consistency `all`, which the URL may name.
  return note(context, place, what, (other) => other.calls.contains(key, { consistency: 'quorum' }), hint);
}

export function noteKeysElsewhere(context: CliContext, place: Place, prefix = ''): Promise<JsonObject> {
  const what = prefix === '' ? 'keys' : `keys that begin with ${quoteText(prefix)}`;
  return note(context, place, what, (other) => hasKeys(other, prefix), {});
}

export async function hasKeys({ client, database }: Place, prefix = ''): Promise<boolean> {
  for await (const _ of client.database(database).keysBytes({ prefix })) return true;
  return false;
}

/** A place that cannot be read does not fail the command, whose own work is done. */
async function note(
  { report }: CliContext,
  place: Place,
  what: string,
  has: (other: Place) => Promise<boolean>,
  { command, toMainStore = 'leave out --database' }: Hint,
): Promise<JsonObject> {
  if (place.application === undefined || !hasKeyPrefix(place.client)) return {};
  const others = [0, ...place.range.databases].filter((one) => one !== place.database).map((one) => place.at(one));
  const answers = await Promise.all(
    others.map((other) =>
      has(other).catch((error: unknown) => (error instanceof MemDbError ? error : Promise.reject(error))),
    ),
  );
  const found = others.filter((_, at) => answers[at] === true);
  for (const other of found) {
    const advice = other.isMainStore
      ? toMainStore
      : `use ${command === undefined ? '' : `${command} with `}--database ${other.number}`;
    report.note(`memdb: this was ${place.text}, but ${other.text} has ${what}: ${advice}`);
  }
  const failure = answers.find((answer) => answer instanceof MemDbError);
  if (failure !== undefined)
    report.note(
      `memdb: this was ${place.text}, and not all the rest of ${place.application} could be searched: ${failure.message}`,
    );
  return found.length === 0 ? {} : { elsewhere: found.map((other) => other.document) };
}
