import { decodePart, decodeParts, type KeyPart, SEPARATOR } from './part-text.js';

/** The id of the row with this key. Under a plain prefix, and for a key that `keyOf` has not made, it is the text behind the prefix. */
export function idOfKey(prefix: string, key: string): KeyPart {
  const text = key.slice(prefix.length);
  if (!prefix.endsWith(SEPARATOR)) return text;
  return decodePart(text) ?? decodeParts(text)?.[0] ?? text;
}
