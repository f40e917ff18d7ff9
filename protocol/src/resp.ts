import { ProtocolError } from './errors.js';

/** A reply in version 2 of Redis's protocol. An integer is a `bigint` only if a `number` cannot hold it. */
export type RespValue =
  | null
  | number
  | bigint
  | Uint8Array
  | { readonly status: string }
  | { readonly error: string }
  | readonly RespValue[];

const CR = 13;

/** Reads one whole RESP2 reply. Its strings share memory with `bytes`. Throws ProtocolError. */
export function decodeResp(bytes: Uint8Array): RespValue {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  let at = 0;
  const fail = (): never => {
    throw new ProtocolError('bad-request', at, 'a RESP reply is malformed');
  };
  const read = (): RespValue => {
    const lineEnd = buffer.indexOf(CR, at);
    if (lineEnd === -1) fail();
    const type = String.fromCharCode(buffer[at] ?? 0);
    const line = buffer.toString('utf8', at + 1, lineEnd);
    at = lineEnd + 2;
    if (type === '+') return { status: line };
    if (type === '-') return { error: line };
    if (!/^-?\d+$/.test(line)) fail();
    const number = Number(line);
    if (type === ':') return Number.isSafeInteger(number) ? number : BigInt(line);
    if ((type !== '$' && type !== '*') || number > buffer.length - at) fail();
    if (number < 0) return null;
    if (type === '*') return Array.from({ length: number }, read);
    at += number + 2;
    return buffer.subarray(at - number - 2, at - 2);
  };
  const value = read();
  return at === buffer.length ? value : fail();
}
