import { hash } from 'node:crypto';
import { textBytes } from '@memdb/protocol';
import { stringOf } from './json-members.js';

/**
 * The value of a field as text that sorts like it, and with which no other value's text begins (docs/design/log-format.md#indexes). Stored
 * entries are found again by encoding their rows, so this may never change. Hot path.
 */

/** The first byte of an encoded field is its type. */
export const NULL_FIELD = '\x01';
const [BOOLEAN, NUMBER, TEXT] = ['\x02', '\x03', '\x04'];
const EXACT_TEXT_BYTES = 256;
const EXACT_DIGITS = 64;
const TIME =
  /^([1-9]\d{3})-(\d\d)-(\d\d)[T ](\d\d):(\d\d)(?::(\d\d)(\.\d{1,9})?)?(?:Z|([+-])(\d\d):(\d\d))(?:\[[^\]]+\])?$/;
/** Sorts below the fraction of a second. No escaped text has these bytes. */
const TIME_END = '\x01\x03';
const DOUBLE = Buffer.alloc(8);

/** `source` is JSON text. A missing field, an array and an object count as null. */
export function encodeField(source: string | undefined): string {
  switch (source?.[0]) {
    case undefined:
    case 'n':
    case '[':
    case '{':
      return NULL_FIELD;
    case 'f':
      return `${BOOLEAN}\0`;
    case 't':
      return `${BOOLEAN}\x01`;
    case '"':
      return `${TEXT}${encodeText(stringOf(source as string))}\0`;
    default:
      return NUMBER + encodeNumber(source as string);
  }
}

function encodeNumber(source: string): string {
  const value = Number(source);
  const size = Math.abs(value);
  DOUBLE.writeDoubleBE(size);
  DOUBLE[0] |= 128;
  const isRounded = size > Number.MAX_SAFE_INTEGER && size !== Number.POSITIVE_INFINITY;
  const text = DOUBLE.toString('latin1') + (isRounded ? exactDigitsOf(source) : '');
  return value < 0 ? text.replace(/./gs, (byte) => String.fromCharCode(255 - byte.charCodeAt(0))) : text;
}

/** The number of digits before the point, and the significant ones. They tell two integers apart that round to one double. */
function exactDigitsOf(source: string): string {
  const [mantissa, exponent = '0'] = source.replace('-', '').toLowerCase().split('e');
  const [whole, fraction = ''] = mantissa.split('.');
  const first = (whole + fraction).search(/[^0]/);
  const length = whole.length - first + Number(exponent);
  const digits = (whole + fraction).slice(first, first + EXACT_DIGITS).replace(/0+$/, '');
  return `${String.fromCharCode(length >> 8, length & 255)}${digits}\0`;
}

function encodeText(text: string): string {
  if (text.length > EXACT_TEXT_BYTES)
    return escaped(text.slice(0, EXACT_TEXT_BYTES)) + hash('sha256', textBytes(text)).slice(0, 32);
  const time = text[4] === '-' ? TIME.exec(text) : null;
  return time === null ? escaped(text) : encodeTime(time);
}

function escaped(text: string): string {
  return text.includes('\0') || text.includes('\x01')
    ? text.replaceAll('\x01', '\x01\x02').replaceAll('\0', '\x01\x01')
    : text;
}

/** As plain text, `…:00Z` would sort behind `…:00.5Z`. So a time is stored in UTC, without the last zeros of its fraction. */
function encodeTime([
  ,
  year,
  month,
  day,
  hour,
  minute,
  second = '00',
  fraction = '',
  sign,
  ...offset
]: string[]): string {
  let seconds = `${year}-${month}-${day}T${hour}:${minute}:${second}`;
  if (sign !== undefined) {
    const minutes = Number(minute) - Number(`${sign}1`) * (60 * Number(offset[0]) + Number(offset[1]));
    const ms = Date.UTC(Number(year), Number(month) - 1, Number(day), Number(hour), minutes, Number(second));
    seconds = new Date(ms).toISOString().slice(0, -5);
  }
  return seconds + fraction.replace(/\.?0*$/, '') + TIME_END;
}
