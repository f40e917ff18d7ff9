import { Buffer, isUtf8 } from 'node:buffer';
import type { ReportedKey } from '@memdb/protocol';

/** A key in a JSON document. */
export type ShownKey = {
  readonly database: number;
  /** As text; bytes that are not UTF-8 become U+FFFD. */
  readonly key: string;
  /** Present if the key is not UTF-8. */
  readonly keyBase64?: string;
  /** Present if `key` is a space, and this key in it is meant. */
  readonly inner?: { readonly key: string; readonly keyBase64?: string };
  /** Present if only the beginning of the key is known. */
  readonly keyCut?: true;
  /** Present if the key is the name of a counter. */
  readonly counter?: true;
};

export function shownKeyOf(database: number, name: Uint8Array): ShownKey {
  const bytes = Buffer.from(name);
  return { database, key: bytes.toString(), ...(!isUtf8(bytes) && { keyBase64: bytes.toString('base64') }) };
}

export function showReportedKey({ database, key, innerKey, isCut, isCounter }: ReportedKey): ShownKey {
  const shown = shownKeyOf(database, Buffer.from(key, 'base64'));
  const { database: _, ...inner } = shownKeyOf(database, Buffer.from(innerKey ?? '', 'base64'));
  return {
    ...shown,
    ...(innerKey && { inner }),
    ...(isCut && { keyCut: isCut }),
    ...(isCounter && { counter: isCounter }),
  };
}

/** A text that is the same for the reports of several nodes about one key. */
export function idOfReportedKey({ database, key, innerKey, isCounter }: ReportedKey): string {
  return `${database} ${isCounter === true} ${key} ${innerKey}`;
}
