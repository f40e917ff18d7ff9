import { OutgoingBuffer, ProtocolError } from '@memdb/protocol';
import { isPageBody, latin1Of, PAGE_NAME_BYTES, type Page, writeLatin1 } from '../model/page.js';

/**
 * Bodies of the messages that carry pages (PROTOCOL.md, "Pages"). A request for pages lists them without bodies, and so
 * does its reply for those that the sender lacks.
 *
 *     u32 hash of the key · for each page: name, u32 length, body
 */
export interface PageList {
  readonly hash: number;
  readonly pages: readonly Page[];
}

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

/** Throws ProtocolError. */
export function decodePageList(bytes: Uint8Array, view: DataView, start: number, end: number): PageList {
  const pages: Page[] = [];
  let at = start + 4;
  while (at + PAGE_NAME_BYTES + 4 <= end) {
    const body = at + PAGE_NAME_BYTES + 4;
    const bodyEnd = body + view.getUint32(body - 4, true);
    if (bodyEnd > end || (bodyEnd > body && !isPageBody(view, body, bodyEnd))) break;
    pages.push({ name: latin1Of(bytes, at, at + PAGE_NAME_BYTES), body: latin1Of(bytes, body, bodyEnd) });
    at = bodyEnd;
  }
  if (at !== end) throw new ProtocolError('bad-request', start, 'a list of pages is malformed');
  return { hash: view.getUint32(start, true), pages };
}
