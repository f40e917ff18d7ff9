export const NUMBER_BYTES = 7;

/** A whole number below 2^53 as text that sorts like it. */
export function sortableNumber(number: number): string {
  const high = Math.floor(number / 2 ** 32);
  return String.fromCharCode(
    high >>> 16,
    (high >>> 8) & 255,
    high & 255,
    number >>> 24,
    (number >>> 16) & 255,
    (number >>> 8) & 255,
    number & 255,
  );
}

export function sortableNumberAt(text: string, from: number): number {
  let number = 0;
  for (let at = from; at < from + NUMBER_BYTES; at++) number = number * 256 + text.charCodeAt(at);
  return number;
}
