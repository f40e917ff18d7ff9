import { hash } from 'node:crypto';
import { textBytes } from '@memdb/protocol';
import { CHILDLESS_PAGE_PREFIX, PageBodyParser, varint } from '../tree-node.js';

/** How far a reader has followed the changes of a space (docs/design/changes.md#tokens). */
export interface ChangesToken {
  /** The reader has all changes up to this version; 0 if it has none. */
  readonly since: number;
  /** Set within a pass: the space's version at the first page, and the last name that the reader has got. */
  readonly pass?: { readonly version: number; readonly after: string } | undefined;
}

const CHECK_BYTES = 6;
const TOKEN_TEXT = /^[\w-]{10,}$/;

/** Whether a node may have made it. The empty text is the token of a reader that has nothing. */
export function isTokenText(text: string): boolean {
  return text === '' || TOKEN_TEXT.test(text);
}

/** `subject` names the cluster's history, the space and the prefix. The token fits no other. */
export function encodeToken({ since, pass }: ChangesToken, subject: string): string {
  const body = varint(since) + (pass === undefined ? '' : varint(pass.version) + pass.after);
  return Buffer.from(checkOf(subject, body) + body, 'latin1').toString('base64url');
}

/** Undefined if it does not fit the subject. */
export function decodeToken(text: string, subject: string): ChangesToken | undefined {
  const bytes = Buffer.from(text, 'base64url').toString('latin1');
  const fields = bytes.slice(CHECK_BYTES);
  if (fields === '' || !bytes.startsWith(checkOf(subject, fields))) return undefined;
  const body = new PageBodyParser(CHILDLESS_PAGE_PREFIX + fields);
  return { since: body.varint(), pass: body.isAtEnd ? undefined : { version: body.varint(), after: body.rest() } };
}

function checkOf(subject: string, body: string): string {
  return hash('sha256', textBytes(subject + body), 'binary').slice(0, CHECK_BYTES);
}
