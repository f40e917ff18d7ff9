import { type Entry, entryFromFields, isEntryField } from '../entry.js';
import { SPACE_FIELD_NAMES, spaceFromFields } from './space-lines.js';

/** What JSON and CSV have in common: a line is a set of fields, whose names `normalizeFieldName` has normalized. */

/** Whether a CSV file may have this column. */
export function isColumnName(name: string): boolean {
  return isEntryField(name) || SPACE_FIELD_NAMES.includes(name);
}

/** Returns an error message if the fields are invalid. A line of a space gives a space with only what that line has. */
export function entryOfLine(fields: ReadonlyMap<string, string>, nowMs: number): Entry | string {
  const broken = [...fields].find(([, text]) => !text.isWellFormed())?.[0];
  if (broken !== undefined) return `its ${broken} has half a character, which is no text: write the bytes as base64`;
  return (SPACE_FIELD_NAMES.some((name) => fields.has(name)) ? spaceFromFields : entryFromFields)(fields, nowMs);
}
