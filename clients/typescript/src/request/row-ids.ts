import { decodeParts, type KeyPart, SEPARATOR } from './part-text.js';

/** The id of the row with this key. Under a plain prefix, and for a key that `keyOf` has not made, it is the text behind the prefix. */
export function idOfKey(prefix: string, key: string): KeyPart {
  const text = key.slice(prefix.length);
  return (prefix.endsWith(SEPARATOR) ? decodeParts(text)?.[0] : undefined) ?? text;
}
