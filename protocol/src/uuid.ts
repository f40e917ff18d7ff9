export const UUID_BYTES = 16;

/** Formats 16 bytes as `xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx`, in lower case. */
export function formatUuid(bytes: Uint8Array, offset: number = 0): string {
  let text = '';
  for (let index = 0; index < UUID_BYTES; index++) {
    if (index === 4 || index === 6 || index === 8 || index === 10) text += '-';
    text += bytes[offset + index].toString(16).padStart(2, '0');
  }
  return text;
}

const UUID_PATTERN = /^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$/i;

/** The 16 bytes of a UUID. Throws RangeError for anything else. */
export function parseUuid(text: string): Uint8Array {
  if (!UUID_PATTERN.test(text)) throw new RangeError(`not a UUID: ${JSON.stringify(text)}`);
  return new Uint8Array(Buffer.from(text.replaceAll('-', ''), 'hex'));
}
