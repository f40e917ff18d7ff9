import { OutgoingBuffer, ProtocolError } from '@memdb/protocol';
import {
  CHILD_COUNT_BYTES,
  isWellFormedPageBody,
  latin1Of,
  PAGE_NAME_BYTES,
  type Page,
  writeLatin1,
} from '../../model/page.js';

/**
 * The body of a message that requests or carries B+tree pages of a collection (PROTOCOL.md, "Pages"). A request lists
 * pages with empty bodies. In a reply, an empty body means that the sender lacks the page.
 *
 * Layout: u32 hash of the key · for each page: name, u32 length, body.
 */
export interface PageList {
  readonly hash: number;
  readonly pages: readonly Page[];
}

/** As the body in a request, it asks only whether the page is there. The reply then repeats it, or has an empty body. */
export const PRESENT: string = '\0'.repeat(CHILD_COUNT_BYTES);

export function encodePageList({ hash, pages }: PageList): Uint8Array {
  const out = new OutgoingBuffer();
  out.reserve(4);
  out.view.setUint32(0, hash, true);
  for (const { name, body } of pages) {
    const at = out.reserve(PAGE_NAME_BYTES + 4 + body.length);
    writeLatin1(out.bytes, at, name);
    out.view.setUint32(at + PAGE_NAME_BYTES, body.length, true);
    if (body !== '') writeLatin1(out.bytes, at + PAGE_NAME_BYTES + 4, body);
  }
  return out.bytes.subarray(0, out.end);
}

/** Decodes a message that requests or carries collection pages. Throws ProtocolError if it is malformed. */
export function decodePageList(bytes: Uint8Array, view: DataView, start: number, end: number): PageList {
  const pages: Page[] = [];
  let at = start + 4;
  while (at + PAGE_NAME_BYTES + 4 <= end) {
    const body = at + PAGE_NAME_BYTES + 4;
    const bodyEnd = body + view.getUint32(body - 4, true);
    if (bodyEnd > end || (bodyEnd > body && !isWellFormedPageBody(view, body, bodyEnd))) break;
    pages.push({ name: latin1Of(bytes, at, at + PAGE_NAME_BYTES), body: latin1Of(bytes, body, bodyEnd) });
    at = bodyEnd;
  }
  if (at !== end) throw new ProtocolError('bad-request', start, 'a list of pages is malformed');
  return { hash: view.getUint32(start, true), pages };
}
