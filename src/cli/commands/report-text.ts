import type { MissingNode, ShownKey } from '@memdb/client/tools';
import { InvalidArgumentError, Option } from 'commander';
import { quoteText } from '../../model/control-characters.js';
import type { Report } from '../context/report.js';

/** What the commands that list keys, clients and requests have in common. */

/** A key on one line: quoted and escaped, or in base64 if it is not UTF-8. `-` stands for a whole database. */
export function keyText({ key, keyBase64, inner, keyCut, counter }: ShownKey, lengthMax = 120): string {
  if (inner !== undefined) {
    const space = keyText({ database: 0, key, ...(keyBase64 && { keyBase64 }) }, lengthMax);
    return `${keyText({ database: 0, ...inner, ...(keyCut && { keyCut }) }, lengthMax)} in the space ${space}`;
  }
  if (key === '') return '-';
  const text = keyBase64 === undefined ? quoteText(key) : `base64:${keyBase64}`;
  return `${text.slice(0, lengthMax)}${keyCut || text.length > lengthMax ? '…' : ''}${counter ? ' (counter)' : ''}`;
}

/** A rate or time with a decimal while it is small. */
export function numberText(value: number): string {
  return value.toFixed(value > 0 && value < 100 ? 1 : 0);
}

/** A time in its largest unit of which it has at least two. */
export function ageText(seconds: number): string {
  const [unit, length] = Object.entries({ d: 86_400, h: 3600, m: 60 }).find(([, one]) => seconds >= 2 * one) ?? [
    's',
    1,
  ];
  return `${Math.floor(seconds / length)}${unit}`;
}

export function missingText(missing: readonly MissingNode[]): string {
  return missing.map(({ node, reason }) => `memdb: node ${node} is left out: ${reason}\n`).join('');
}

export function noteMissing(report: Report, missing: readonly MissingNode[]): void {
  if (missing.length > 0 && !report.json) report.note(missingText(missing));
}

export function limitOption(description: string): Option {
  return new Option('--limit <n>', description).argParser((text) => {
    if (!/^\d{1,15}$/.test(text)) throw new InvalidArgumentError('Give a whole number, such as 100.');
    return Number(text);
  });
}
