import { rootKeyOf } from './hashed-key.js';

/** The names of the plain keys of `RestoreActor` contain this. */
export const RESTORED_KEY_MARK = 'restored-';
/** Its atomic databases begin here. The checks can name only those below 128. */
export const RESTORED_DATABASE_FIRST = 100;

/** Whether `RestoreActor` writes this stored key, and checks it itself. */
export function isRestoredKey(key: string): boolean {
  const database = key.charCodeAt(key.length - 1);
  return key.includes(RESTORED_KEY_MARK) || (database >= RESTORED_DATABASE_FIRST && key === rootKeyOf(database));
}
