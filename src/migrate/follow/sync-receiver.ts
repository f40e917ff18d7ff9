import { Feed } from './feed.js';
import type { SpoolOptions } from './spool.js';

const LF = 10;
const LINE_BYTES_MAX = 4096;
const NO_BYTES = Buffer.alloc(0);

/** The source's error reply to `PSYNC`. */
export class SyncRefusal extends Error {}

/**
 * Reads what follows a `PSYNC`: `+CONTINUE`, or `+FULLRESYNC` and a snapshot, which has a length or ends with a mark.
 * Then comes the stream of writes. Until the snapshot begins, the source sends empty lines as a sign of life.
 */
export class SyncReceiver {
  readonly #options: SpoolOptions;
  readonly #onFeed: (feed: Feed) => void;
  #feed: Feed | undefined;
  #state: 'reply' | 'header' | 'snapshot' | 'stream' = 'reply';
  /** The start of a line, or what may be the mark. */
  #held: Buffer = NO_BYTES;
  #end: Buffer | number = 0;

  /** `feed` is the one that was asked to continue. `onFeed` gets it, or a new one, when the source has answered. */
  constructor(feed: Feed | undefined, options: SpoolOptions, onFeed: (feed: Feed) => void) {
    this.#feed = feed;
    this.#options = options;
    this.#onFeed = onFeed;
  }

  push(arrived: Buffer): void {
    let bytes = this.#held.length === 0 ? arrived : Buffer.concat([this.#held, arrived]);
    this.#held = NO_BYTES;
    while (bytes.length > 0) {
      const feed = this.#feed;
      if (feed === undefined || this.#state === 'reply' || this.#state === 'header') bytes = this.#readLine(bytes);
      else if (this.#state === 'snapshot') bytes = this.#readSnapshot(feed, bytes);
      else {
        feed.onStream(bytes);
        return;
      }
    }
  }

  #readLine(bytes: Buffer): Buffer {
    const end = bytes.indexOf(LF);
    if (end === -1 && bytes.length < LINE_BYTES_MAX) {
      this.#held = bytes;
      return NO_BYTES;
    }
    const line = bytes.toString('latin1', 0, end === -1 ? LINE_BYTES_MAX : end).trim();
    if (line.startsWith('-')) throw new SyncRefusal(line.slice(1));
    if (line !== '') this.#onLine(line);
    return bytes.subarray(end + 1);
  }

  #onLine(line: string): void {
    const [word, history, offset] = line.split(' ');
    const [, mark, length] = /^\$(?:EOF:(.{40})|(\d+))$/.exec(line) ?? [];
    if (this.#state === 'header' && (mark ?? length) !== undefined) {
      this.#end = mark === undefined ? Number(length) : Buffer.from(mark, 'latin1');
      this.#state = 'snapshot';
    } else if (this.#state === 'reply' && word === '+FULLRESYNC') {
      this.#feed = new Feed(history, Number(offset), this.#options);
      this.#state = 'header';
      this.#onFeed(this.#feed);
    } else if (this.#state === 'reply' && word === '+CONTINUE' && this.#feed !== undefined) {
      this.#feed.history = history ?? this.#feed.history;
      this.#state = 'stream';
      this.#onFeed(this.#feed);
    } else throw new SyncRefusal(`ERR it answers with ${JSON.stringify(line.slice(0, 60))}`);
  }

  #readSnapshot(feed: Feed, bytes: Buffer): Buffer {
    const end = this.#end;
    const isCounted = typeof end === 'number';
    const at = isCounted ? end : bytes.indexOf(end);
    const isWhole = isCounted ? end <= bytes.length : at !== -1;
    const taken = isWhole ? at : Math.max(0, bytes.length - (isCounted ? 0 : end.length));
    feed.snapshot.push(bytes.subarray(0, taken));
    if (isWhole) {
      feed.hasSnapshot = true;
      this.#state = 'stream';
      return bytes.subarray(at + (isCounted ? 0 : end.length));
    }
    if (isCounted) this.#end = end - taken;
    this.#held = bytes.subarray(taken);
    return NO_BYTES;
  }
}
