import { call } from './api.js';
import type { Comparison } from './documents.js';

/** A string as the page has shown it. Neither field is set for an absent key. */
export interface ShownString {
  readonly value?: string | undefined;
  readonly valueBase64?: string | undefined;
}

/** Stores a string if the key still is as `shown`, and returns whether it did. `casPath` is the key's route for that. */
export async function storeIfUnchanged(
  casPath: string,
  { value: shown, valueBase64 }: ShownString,
  value: string,
  expiry: object,
): Promise<boolean> {
  const expected = (shown ?? valueBase64) === undefined ? null : { value: shown, valueBase64 };
  return (await call<Comparison>('POST', casPath, { expected, next: { value }, ...expiry })).applied;
}
