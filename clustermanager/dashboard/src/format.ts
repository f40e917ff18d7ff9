/** Numbers, times and texts as people read them. */

export function showCount(value: number): string {
  if (value >= 1e9) return `${(value / 1e9).toFixed(1)} G`;
  if (value >= 1e6) return `${(value / 1e6).toFixed(1)} M`;
  if (value >= 10_000) return `${(value / 1e3).toFixed(1)} k`;
  return String(Math.round(value));
}

export function showRate(value: number): string {
  return value > 0 && value < 10 ? value.toFixed(1) : showCount(value);
}

export function showBytes(bytes: number): string {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];
  let value = bytes;
  let unit = 0;
  for (; value >= 1024 && unit < units.length - 1; unit++) value /= 1024;
  return `${value >= 100 || unit === 0 ? Math.round(value) : value.toFixed(1)} ${units[unit]}`;
}

export function showSeconds(seconds: number): string {
  if (seconds >= 1) return `${seconds.toFixed(1)} s`;
  if (seconds >= 0.001) return `${(seconds * 1e3).toFixed(seconds >= 0.01 ? 0 : 1)} ms`;
  return `${Math.round(seconds * 1e6)} µs`;
}

/** A fraction from 0 to 1 as a percentage. */
export function showShare(share: number): string {
  return `${(share * 100).toFixed(1)} %`;
}

export function showIfKnown(value: number | undefined, show: (value: number) => string): string | undefined {
  return value === undefined ? undefined : show(value);
}

export function showDuration(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 86_400) return `${Math.floor(seconds / 3600)} h ${Math.floor((seconds % 3600) / 60)} min`;
  return `${Math.floor(seconds / 86_400)} d ${Math.floor((seconds % 86_400) / 3600)} h`;
}

/** Date and time, for moments that may not be today. */
export function showDay(ms: number): string {
  return new Date(ms).toLocaleString(undefined, { dateStyle: 'medium', timeStyle: 'short', hour12: false });
}

export function showTime(ms: number): string {
  return new Date(ms).toLocaleTimeString(undefined, { hour12: false });
}

/** The time of a moment, with its date unless that is today. */
export function showMoment(ms: number): string {
  const day = (atMs: number): string => new Date(atMs).toLocaleDateString(undefined, { dateStyle: 'medium' });
  return day(ms) === day(Date.now()) ? showTime(ms) : `${day(ms)}, ${showTime(ms)}`;
}

/** When a key expires, from an ISO date or null. */
export function showExpiry(expiresAt: string | null): string {
  if (expiresAt === null) return 'never';
  const leftMs = Date.parse(expiresAt) - Date.now();
  return leftMs < 1000 ? 'now' : `in ${showDuration(leftMs)}`;
}

/** An exact number with its noun: `1 key`, `1,000 keys`. */
export function showNumberOf(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;
}

/** Such as "2 keys and 301 spaces with 4,402 keys". Each space is also one of the `keys`. */
export function showKeysAndSpaces(keys: number, spaces = 0, keysInSpaces?: number, jobs = 0): string {
  const plain = showNumberOf(keys - spaces, 'key');
  if (spaces === 0) return plain;
  const inside = keysInSpaces === undefined ? '' : ` with ${showSpaceContent({ elements: keysInSpaces, jobs })}`;
  return `${keys === spaces ? '' : `${plain} and `}${showNumberOf(spaces, 'space')}${inside}`;
}

/** Shows stored text as it is, but escapes control characters, including those that reverse the writing direction. */
export function showText(text: string): string {
  return text.replace(/(?!\n|\t)[\p{Cc}\p{Bidi_Control}]/gu, (character) => {
    return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
  });
}

/** Such as "3 keys and 2 jobs". */
export function showSpaceContent({
  elements = 0,
  jobs = 0,
}: Partial<Record<'elements' | 'jobs', number | undefined>>): string {
  return `${showNumberOf(elements, 'key')}${jobs === 0 ? '' : ` and ${showNumberOf(jobs, 'job')}`}`;
}
