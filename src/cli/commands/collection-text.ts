import type { CollectionPreview, PreviewedElement } from '@memdb/client';
import { countWithNoun } from '../../migrate/omissions.js';
import type { JsonObject } from '../../terminal/json-value.js';
import { bytesField, showValue } from '../../terminal/value-text.js';

/** A collection for people: its type and size, a line for each of its first elements, and how to read more. */
export function collectionText({ type, size, elements, expiresAt }: CollectionPreview, advice: string): string {
  const expiry = expiresAt === undefined ? '' : `, expires ${expiresAt.toISOString()}`;
  const lines = [
    `${type} of ${countWithNoun(size, type === 'space' ? 'key' : 'element')}${expiry}`,
    ...elements.map(elementText),
  ];
  if (elements.length < size) lines.push(`  … and ${size - elements.length} more`);
  return `${lines.join('\n')}\n${advice}\n`;
}

function elementText({ field, value, score }: PreviewedElement): string {
  return `  ${field === undefined ? '' : `${showValue(field)}: `}${showValue(value)}${score === undefined ? '' : `: ${score}`}`;
}

/** The JSON members for a collection; `expiresAt` is null for one that does not expire. */
export function collectionFields({ type, size, elements, expiresAt }: CollectionPreview): JsonObject {
  return {
    collection: type,
    size,
    elements: elements.map(({ field, value, score }) => ({
      ...bytesField('field', field),
      ...bytesField('value', value),
      score,
    })),
    expiresAt: expiresAt?.toISOString() ?? null,
  };
}
