// The decoder of Node.js departs from the Encoding Standard for Korean, Big5 and Shift JIS.
import { getBOMEncoding, TextDecoder } from '@exodus/bytes/encoding.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';

const BYTE_ORDER_MARK_BYTES_MAX = 3;
/** The names that Windows and Python give to code pages, and that the Encoding Standard lacks. */
const CODE_PAGES: ReadonlyMap<string, string> = new Map([
  ['cp932', 'shift_jis'],
  ['cp936', 'gbk'],
  ['cp949', 'euc-kr'],
  ['cp950', 'big5'],
]);

type Decoder = InstanceType<typeof TextDecoder>;

/**
 * Decodes a file piece by piece, dropping its byte order mark. The mark overrides the `encoding` from the user.
 * Without either, the file must be UTF-8.
 *
 * @throws CliError when the bytes are not text in that encoding: a wrong guess would store wrong characters.
 */
export async function* readText(
  chunks: AsyncIterable<Uint8Array>,
  encoding: string | undefined,
  file: string,
): AsyncGenerator<string, void, undefined> {
  let decoder: Decoder | undefined;
  let lines = 1;
  const decode = (bytes: Uint8Array | undefined): string => {
    try {
      const text = (decoder as Decoder).decode(bytes, { stream: bytes !== undefined });
      for (let at = text.indexOf('\n'); at !== -1; at = text.indexOf('\n', at + 1)) lines++;
      return text;
    } catch (error) {
      const message = `${file} is not ${decoder?.encoding.toUpperCase()}, from about line ${lines} on. Save it as UTF-8 ("CSV UTF-8" in Excel), or name its encoding, as in --encoding windows-1252`;
      throw new CliError('not-text', ExitCode.failed, message, error);
    }
  };
  let start: Uint8Array = new Uint8Array(0);
  for await (const chunk of chunks) {
    let next = chunk;
    if (decoder === undefined) {
      // A pipe may deliver a byte order mark in two pieces.
      next = start = Buffer.concat([start, chunk]);
      if (start.length < BYTE_ORDER_MARK_BYTES_MAX) continue;
      decoder = decoderOf(start, encoding);
    }
    yield decode(next);
  }
  if (decoder === undefined) {
    decoder = decoderOf(start, encoding);
    yield decode(start);
  }
  yield decode(undefined);
}

function decoderOf(start: Uint8Array, encoding = 'utf-8'): Decoder {
  try {
    return new TextDecoder(getBOMEncoding(start) ?? CODE_PAGES.get(encoding.toLowerCase()) ?? encoding, {
      fatal: true,
    });
  } catch (error) {
    const message = `there is no encoding "${encoding}": try utf-8, utf-16le, windows-1252 or shift_jis`;
    throw new CliError('usage', ExitCode.usage, message, error);
  }
}

/**
 * Reads ahead at least `length` characters, or all of a shorter text, and returns them as `start`. The returned
 * `textFrom(offset)` streams the whole text from an offset within `start`.
 */
export async function peekText(
  text: AsyncIterable<string>,
  length: number,
): Promise<{ readonly start: string; readonly textFrom: (offset: number) => AsyncIterable<string> }> {
  const rest = text[Symbol.asyncIterator]();
  let start = '';
  while (start.length < length) {
    const { done, value } = await rest.next();
    if (done === true) break;
    start += value;
  }
  const textFrom = async function* (offset: number): AsyncGenerator<string, void, undefined> {
    yield start.slice(offset);
    for (let next = await rest.next(); next.done !== true; next = await rest.next()) yield next.value;
  };
  return { start, textFrom };
}
