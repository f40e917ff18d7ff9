import { byteText, type RespValue } from '@memdb/protocol';

/** Redis commands and their replies, whether MemDB or Redis runs them. */

/** A string has one character for each byte. */
export type Word = string | number | Uint8Array;
export type Words = readonly Word[];

/** Runs a command that concerns no key. An error is a reply. */
export type ServerCall = (words: Words) => Promise<RespValue>;

/** The text of an error reply; undefined for any other reply. */
export function errorOf(reply: RespValue | undefined): string | undefined {
  return reply !== null && typeof reply === 'object' && 'error' in reply ? reply.error : undefined;
}

/** Whether an error means that the server has no such command, or that the user may not run it. */
export function isUnavailable(error: string | undefined): boolean {
  return /^NOPERM|^ERR unknown (sub)?command/i.test(error ?? '');
}

/** A string, status or number as text. */
export function textOf(reply: RespValue | undefined): string {
  if (reply instanceof Uint8Array) return byteText(reply);
  return reply !== null && typeof reply === 'object' && 'status' in reply ? reply.status : `${reply ?? ''}`;
}

export function listOf(reply: RespValue | undefined): readonly RespValue[] {
  return Array.isArray(reply) ? reply : [];
}

/** A reply that lists names and values in turn. */
export function fieldsOf(reply: RespValue | undefined): ReadonlyMap<string, RespValue> {
  const items = listOf(reply);
  return new Map(items.flatMap((name, at) => (at % 2 === 0 ? [[textOf(name), items[at + 1]] as const] : [])));
}
