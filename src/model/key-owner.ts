import { KEY_ID_DIGITS } from '@memdb/protocol';

export { keyIdOfApplication } from '@memdb/protocol';

/** So many digits at the end of an application's key id count its rotations, and the others stay. */
const ROTATION_DIGITS = 2;

interface OwnedKey {
  readonly id: string;
  readonly rights?: { readonly owner: string } | undefined;
}

/** The salt of the secret that follows the one of `last`. `random` is a new UUID. */
export function rotatedSalt(last: string, random: string): string {
  const kept = KEY_ID_DIGITS - ROTATION_DIGITS;
  const rotation = (Number.parseInt(last.slice(kept, KEY_ID_DIGITS), 16) + 1) % 16 ** ROTATION_DIGITS;
  return last.slice(0, kept) + rotation.toString(16).padStart(ROTATION_DIGITS, '0') + random.slice(KEY_ID_DIGITS);
}

/** The same for all secrets of an application, and different for a later one of the same name. It is the id of no key. */
export function ownerOfApplicationKey(keyId: string): string {
  return `${keyId.slice(0, -ROTATION_DIGITS)}*`;
}

/** To whom the things belong that a node or manager keeps for a client key: its application, or else the key itself. */
export function ownerOfKey({ id, rights }: OwnedKey): string {
  return rights?.owner ?? id;
}

export function isSameOwner(key: OwnedKey, other: OwnedKey | undefined): boolean {
  return other !== undefined && ownerOfKey(key) === ownerOfKey(other);
}
