import type { Conflict, ConflictVersion } from '@memdb/client';
import { byteText, MemDbError } from '@memdb/protocol';
import type { Command } from 'commander';
import { placeOf } from '../../migrate/key-address.js';
import type { JsonValue } from '../../terminal/json-value.js';
import { bytesField, showValue } from '../../terminal/value-text.js';
import { addDataOptions, callOptions, withAdmin } from '../cluster/connection.js';
import type { PlaceOptions } from '../cluster/place.js';
import { ReportFilter } from '../cluster/report-filter.js';
import type { CliContext } from '../context/cli-context.js';
import { addFilterOptions } from './database-option.js';

/** `memdb conflicts`: writes that were overwritten by a concurrent write. */
export function registerConflicts(program: Command, context: CliContext): void {
  const command = program
    .command('conflicts')
    .description('print the writes that lost to one that had not seen them, the newest first (needs the admin key)');
  addDataOptions(addFilterOptions(command)).action(async (options: PlaceOptions) => {
    await withAdmin(context, options, async (client) => {
      const filter = await ReportFilter.of(client, options);
      const lists = await Promise.all(
        (client.topology?.nodes ?? []).map(async ({ number }) => {
          try {
            return { number, ...(await client.admin.conflicts(number, callOptions(options))) };
          } catch (error) {
            if (!(error instanceof MemDbError)) throw error;
            const why = error.code === 'unavailable' ? 'it cannot be reached' : error.message;
            context.report.note(`memdb: what node ${number} remembers is missing: ${why}`);
            return undefined;
          }
        }),
      );
      const answered = lists.filter((list) => list !== undefined);
      const since = answered.flatMap(({ sinceMs }) => (sinceMs === undefined ? [] : [sinceMs]));
      const sinceMs = since.length === 0 ? undefined : Math.max(...since);
      const conflicts = answered
        .flatMap((list) => list.conflicts)
        .flatMap((one) => chosen(one, filter))
        .sort((a, b) => b.atMs - a.atMs);
      const text = conflicts.map(conflictText).join('');
      const document = {
        sinceMs,
        toldBy: answered.map(({ number }) => number),
        conflicts: conflicts.map(conflictDocument),
      };
      const reach = sinceMs === undefined ? '' : `nothing is missing since ${new Date(sinceMs).toISOString()}\n`;
      context.report.result(document, `${text === '' ? 'no conflicts that a node remembers\n' : text}${reach}`);
    });
  });
}

function chosen(conflict: Conflict, filter: ReportFilter): Conflict[] {
  const { key } = conflict;
  const { database } = placeOf({ key });
  const prefix = filter.prefixIn(database);
  return filter.hasDatabase(database) && byteText(key).startsWith(prefix)
    ? [{ ...conflict, key: key.subarray(prefix.length) }]
    : [];
}

function conflictDocument({ atMs, key, winner, loser }: Conflict): JsonValue {
  const version = ({ stamp, value, valueBytes }: ConflictVersion): JsonValue => ({
    stamp: { ...stamp },
    found: value !== undefined,
    ...bytesField('value', value),
    bytes: valueBytes,
  });
  return { atMs, key: Buffer.from(key).toString(), winner: version(winner), loser: version(loser) };
}

function conflictText({ atMs, key, winner, loser }: Conflict): string {
  const version = ({ stamp, value }: ConflictVersion): string =>
    `${value === undefined ? '(deleted)' : showValue(value)}, stamped ${stamp.counter} by node ${stamp.node}`;
  return `${new Date(atMs).toISOString()}  ${showValue(key)}\n  won   ${version(winner)}\n  lost  ${version(loser)}\n`;
}
