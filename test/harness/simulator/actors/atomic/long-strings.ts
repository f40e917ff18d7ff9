import type { Words } from '../../../../redis/support/raw-redis.js';
import type { Value } from '../../checks/collection-model.js';
import type { WorkloadContext } from '../../run/workload.js';
import { type Answer, Incidents } from '../collections/incidents.js';
import { padded, shortened } from '../collections/words.js';
import { BANK_DATABASE } from './transfers.js';

/** It has few other writes, so its journal lives long. */
const STRINGS_DATABASE = 20;
const WRITES_PER_STRING = 12;

interface Write {
  readonly words: Words;
  readonly reply: Value;
  readonly after: string;
}

interface LongString {
  readonly database: number;
  readonly key: string;
  /** What it may hold: more than one text after a write of unknown outcome. */
  readonly texts: string[];
}

/**
 * Long strings in atomic databases, each changed in parts by one writer and copied once. Every reply and every read is
 * that of a plain string, and a copy never changes with its source.
 */
export class LongStrings extends Incidents {
  readonly #strings: LongString[] = [];
  #patches = 0;

  constructor(context: WorkloadContext) {
    super(context, 'strings', 0.03);
  }

  get activity(): Record<string, number> {
    return { long_strings_patched: this.#patches };
  }

  protected async stage(): Promise<void> {
    const { random } = this;
    const database = this.useDatabase(random.pick([BANK_DATABASE, STRINGS_DATABASE]));
    const string: LongString = { database, key: `string-${this.#strings.length}`, texts: [''] };
    this.#strings.push(string);
    const copiedAt = random.below(WRITES_PER_STRING);
    for (let count = 0; count < WRITES_PER_STRING && string.texts.length === 1; count++) {
      await this.#write(string, count);
      if (string.texts.length === 1) await (count === copiedAt ? this.#copy(string) : this.#read(string));
      await this.pause(random.below(random.pick([5, 5, 400])));
    }
  }

  #draw(key: string, text: string, count: number): Write {
    const { random } = this;
    const { valueBytesMax } = this.context.options;
    const word = `p${count}~${random.pick([6, 6, 100, 3000, 5000])}`;
    const part = padded(word);
    // Writes near the end of a piece meet each other, and span two pieces.
    const anywhere = random.below(valueBytesMax - part.length);
    const offset = random.chance(0.6) ? valueBytesMax / 2 - random.below(200) : anywhere;
    const withPart = (at: number, put: string): string =>
      text.padEnd(at, '\0').slice(0, at) + put + text.slice(at + put.length);
    if (random.chance(0.3)) {
      const byte = text.charCodeAt(offset) || 0;
      const after = withPart(offset, String.fromCharCode(byte ^ 1));
      return { words: ['SETBIT', key, `${8 * offset + 7}`, `${~byte & 1}`], reply: byte & 1, after };
    }
    if (random.chance(0.06)) return { words: ['SET', key, word], reply: 'OK', after: part };
    const appends = random.chance(0.3) && text.length + part.length <= valueBytesMax;
    const after = withPart(appends ? text.length : offset, part);
    return {
      words: appends ? ['APPEND', key, word] : ['SETRANGE', key, `${offset}`, word],
      reply: after.length,
      after,
    };
  }

  async #write({ database, key, texts }: LongString, count: number): Promise<void> {
    const { words, reply, after } = this.#draw(key, texts[0], count);
    const answer = await this.askAny(words, database);
    if (answer === 'unknown') texts.push(after);
    if (typeof answer === 'string') return;
    if (answer.value !== reply) this.context.broken.add(`${words.join(' ')} got ${answer.value}, not ${reply}`, key);
    texts[0] = after;
    this.#patches++;
  }

  async #copy({ database, key, texts: [text] }: LongString): Promise<void> {
    const copy = `${key}-copy`;
    // After an unknown outcome the copy may be made at any later time.
    if (typeof (await this.askAny(['COPY', key, copy], database)) === 'object')
      this.#strings.push({ database, key: copy, texts: [text] });
  }

  async #read({ database, key, texts }: LongString): Promise<void> {
    const { random } = this;
    const from = random.below(texts[0].length + 1);
    const to = from + random.pick([1, 70, 20_000]);
    const answer = await this.askAny(['GETRANGE', key, `${from}`, `${to - 1}`], database);
    this.#check(answer, key, [texts[0].slice(from, to)]);
  }

  #check(answer: Answer, key: string, texts: readonly string[]): void {
    if (typeof answer === 'object' && !texts.map(shortened).includes(`${answer.value ?? ''}`))
      this.context.broken.add('a long string is not what its writes have made it', key);
  }

  async judge(): Promise<void> {
    const judgeOne = async ({ database, key, texts }: LongString): Promise<void> => {
      const [value] = await this.readAtEnd(['MGET', key], database);
      this.#check({ value }, key, texts);
    };
    await Promise.all(this.#strings.map(judgeOne));
  }
}
