import { textBytes } from '@memdb/protocol';
import { DatabaseRange } from '../../model/database-range.js';
import type { JsonObject } from '../../terminal/json-value.js';
import { bytesField } from '../../terminal/value-text.js';
import type { Entry, SpacePart } from '../entry.js';
import { partToJson } from './collection-json.js';

/** One line of an export, in the format that `readJsonLines` reads, with the numbers of `range`. */
export function entryToJson(entry: Exclude<Entry, SpacePart>, range: DatabaseRange = DatabaseRange.ALL): JsonObject {
  if (entry.kind === 'library') return bytesField('library', textBytes(entry.code));
  const { expiresAtMs } = entry;
  const expiresAt = expiresAtMs === undefined ? undefined : new Date(expiresAtMs).toISOString();
  if (entry.kind === 'counter')
    return { ...bytesField('counter', entry.name), value: `${entry.value}`, ...(expiresAt && { expiresAt }) };
  const { key, database } = entry;
  const content = entry.kind === 'key' ? bytesField('value', entry.value) : partToJson(entry);
  return {
    // Only an application has keys outside its range.
    ...(database === undefined && !range.isAll && { store: 'main' }),
    ...(database !== undefined && { database: range.numberOf(database) }),
    ...bytesField('key', key),
    ...content,
    ...(expiresAt && { expiresAt }),
  };
}
