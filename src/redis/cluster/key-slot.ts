export const SLOTS = 16_384;

/** The slot that Redis Cluster gives a key: the CRC-16 (XMODEM) of its hash tag, or else of all of it. */
export function slotOfKey(key: string): number {
  const open = key.indexOf('{');
  const close = open === -1 ? -1 : key.indexOf('}', open);
  const hashed = close > open + 1 ? key.slice(open + 1, close) : key;
  let crc = 0;
  for (let at = 0; at < hashed.length; at++) {
    let byte = (crc >> 8) ^ hashed.charCodeAt(at);
    byte ^= byte >> 4;
    crc = ((crc << 8) ^ (byte << 12) ^ (byte << 5) ^ byte) & 0xffff;
  }
  return crc % SLOTS;
}
