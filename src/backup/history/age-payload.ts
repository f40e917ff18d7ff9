import { createDecipheriv, hkdfSync } from 'node:crypto';

const CHUNK_BYTES: number = 64 * 1024;
const TAG_BYTES = 16;
const SALT_BYTES = 16;

/**
 * Decrypts a file of age into `content`, which has the length of the plain text. The library opens the header, and
 * `node:crypto` the payload, since that is several times as fast and can go on after damage. A chunk that does not
 * authenticate leaves its part of `content` as it is. Returns false if the header cannot be opened.
 */
export async function decryptFile(
  stored: Uint8Array,
  content: Uint8Array,
  fileKeyOf: (header: Uint8Array) => Promise<Uint8Array>,
): Promise<boolean> {
  const file = Buffer.from(stored.buffer, stored.byteOffset, stored.length);
  const headerEnd = file.indexOf('\n', file.indexOf('\n--- ') + 1) + 1;
  const fileKey = await fileKeyOf(file.subarray(0, headerEnd)).catch(() => undefined);
  if (fileKey === undefined) return false;
  const payload = file.subarray(headerEnd + SALT_BYTES);
  const key = Buffer.from(hkdfSync('sha256', fileKey, file.subarray(headerEnd, headerEnd + SALT_BYTES), 'payload', 32));
  const chunks = Math.ceil(content.length / CHUNK_BYTES);
  for (let index = 0; index < chunks; index++) {
    const start = index * (CHUNK_BYTES + TAG_BYTES);
    const end = start + Math.min(CHUNK_BYTES, content.length - index * CHUNK_BYTES) + TAG_BYTES;
    const plain = openChunk(key, payload.subarray(start, end), index, index === chunks - 1);
    if (plain !== undefined) content.set(plain, index * CHUNK_BYTES);
  }
  return true;
}

function openChunk(key: Uint8Array, chunk: Uint8Array, index: number, isLast: boolean): Uint8Array | undefined {
  const nonce = Buffer.alloc(12);
  nonce.writeUInt32BE(index, 7);
  nonce[11] = Number(isLast);
  const decipher = createDecipheriv('chacha20-poly1305', key, nonce, { authTagLength: TAG_BYTES });
  try {
    const plain = decipher.setAuthTag(chunk.subarray(-TAG_BYTES)).update(chunk.subarray(0, -TAG_BYTES));
    decipher.final();
    return plain;
  } catch {
    return undefined;
  }
}
