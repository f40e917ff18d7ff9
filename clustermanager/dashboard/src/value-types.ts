import type { ElementPage } from './documents.js';

export type CollectionType = ElementPage['type'];
export type Part = 'field' | 'value' | 'score';

/** By the names that the REST API gives them. */
export const TYPE_NAMES: Readonly<Record<string, string>> = {
  string: 'String',
  hash: 'Hash',
  set: 'Set',
  zset: 'Sorted set',
  list: 'List',
  stream: 'Stream',
  space: 'Space',
} satisfies Record<CollectionType | 'string' | 'space', string>;

/** The parts of an element of each type, with their labels. */
export const PARTS: Readonly<Record<CollectionType, readonly (readonly [Part, string])[]>> = {
  hash: [
    ['field', 'Field'],
    ['value', 'Value'],
  ],
  set: [['value', 'Member']],
  zset: [
    ['value', 'Member'],
    ['score', 'Score'],
  ],
  list: [['value', 'Element']],
  stream: [
    ['field', 'Id'],
    ['value', 'Fields'],
  ],
};
