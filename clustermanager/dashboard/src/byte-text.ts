/** A name may have any bytes. Where the page cuts or compares names, it has them as "byte text": one character for each byte. */

export function byteTextOf(text: string): string {
  return Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join('');
}

export function byteTextOfKey({
  key,
  keyBase64,
}: {
  readonly key: string;
  readonly keyBase64?: string | undefined;
}): string {
  return keyBase64 === undefined ? byteTextOf(key) : atob(keyBase64);
}

/** Undefined if the bytes are not UTF-8. */
export function textOfBytes(bytes: string): string | undefined {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(
      Uint8Array.from(bytes, (one) => one.charCodeAt(0)),
    );
  } catch {
    return undefined;
  }
}

/** As text, or else with escapes such as `\xff`. */
export function readableBytes(bytes: string): string {
  return textOfBytes(bytes) ?? bytes.replace(/[^ -~]/g, (byte) => `\\x${hexOf(byte)}`);
}

/** Sixteen bytes in a line: their offset, their values, and those that are ASCII. */
export function hexDump(bytes: string): string {
  const lines = (bytes.match(/.{1,16}/gs) ?? []).map((line, at) => {
    const offset = (16 * at).toString(16).padStart(6, '0');
    return `${offset}  ${Array.from(line, hexOf).join(' ').padEnd(47)}  ${line.replace(/[^ -~]/g, '.')}`;
  });
  return lines.join('\n');
}

function hexOf(byte: string): string {
  return byte.charCodeAt(0).toString(16).padStart(2, '0');
}
