import { CollectionType, OutgoingBuffer, textBytes } from '@memdb/protocol';
import { STRING_TYPE } from '../../collections/entry.js';
import type { PointReader, StoredRead } from '../../collections/executor.js';
import { memberHashAt } from '../../collections/member-key.js';
import { versionOfNumber } from '../../collections/spaces/space-keys.js';
import { SpaceRange } from '../../collections/spaces/space-range.js';
import type { StoredSearch } from '../../collections/stored-search.js';
import { timesOfRoot } from '../../model/field-times.js';
import { COLLECTION_SUMMARY_BYTES, contentsOffset } from '../../model/page.js';
import { ROOT_WALK } from '../../model/root-walk.js';
import { Span } from '../../model/span.js';
import { beginBulk, writeReply } from '../commands/core/resp-writer.js';
import { versionAt } from './transaction-runner.js';

/** Longer requests and replies are left to the commands, which count their work and know the limits. */
const [REQUEST_BYTES_MAX, REPLY_BYTES_MAX] = [1024, 16 * 1024];
const [GET, VERSIONS, HGET, SISMEMBER] = ['get', 'memdb.versions', 'hget', 'sismember'].map(textBytes);
const BY_NAME = SpaceRange.names.charCodeAt(0);

/**
 * Answers `GET` and `memdb.versions` in a space, and `HGET` and `SISMEMBER` of a key, from the stored bytes of its tree. It leaves
 * everything else to the commands: errors, journals, and trees in which something has expired. Hot path.
 *
 * Invariant: a reply is the one that the commands would give.
 */
export class PointReads implements PointReader {
  readonly #search: StoredSearch;
  readonly #out: OutgoingBuffer = new OutgoingBuffer();
  readonly #reply: Span = new Span();
  readonly #value: Span = new Span();
  #root: Span = this.#reply;
  #commands: Span = this.#reply;
  /** Of the word that was read last. */
  #wordStart = 0;
  #wordEnd = 0;

  constructor(search: StoredSearch) {
    this.#search = search;
  }

  /** Returns the replies, in a buffer that the next call overwrites. `root` must be verified. */
  run(root: Span, { change, isInSpace, valueBytesMax }: StoredRead, nowMs: number): Span | undefined {
    const commands = change.value;
    const { bytes, view, start, length } = commands;
    const summary = contentsOffset(root.view, root.start);
    const type = root.bytes[summary];
    if (length > REQUEST_BYTES_MAX || isInSpace !== (type === CollectionType.space)) return undefined;
    if ((timesOfRoot(root.view, root.start)?.firstMs ?? Number.POSITIVE_INFINITY) <= nowMs) return undefined;
    if (!ROOT_WALK.findTop(root.view, summary + COLLECTION_SUMMARY_BYTES, root.start + root.length)) return undefined;
    const out = this.#out;
    const version = versionAt(bytes, start);
    let replies = 0;
    this.#root = root;
    this.#commands = commands;
    this.#wordEnd = start + 1;
    out.end = 4;
    for (; this.#wordEnd < start + length; replies++) {
      if (this.#wordEnd + 4 > start + length) return undefined;
      const words = view.getUint32(this.#wordEnd, true);
      const lengthAt = out.reserve(4);
      this.#wordEnd += 4;
      if (!this.#nextWord() || !this.#answer(type, words, version) || out.end > REPLY_BYTES_MAX) return undefined;
      out.view.setUint32(lengthAt, out.end - lengthAt - 4, true);
      // Only the commands check that several name the same key.
      if (!isInSpace && this.#wordEnd !== start + length) return undefined;
    }
    out.view.setUint32(0, replies, true);
    return replies === 0 || Math.max(length, out.end) > valueBytesMax
      ? undefined
      : this.#reply.point(out.bytes, out.view, 0, out.end);
  }

  /** Runs the command whose name was read last. False if it is left to the commands. */
  #answer(type: number, words: number, version: number): boolean {
    if (type === CollectionType.space)
      return this.#isWord(GET)
        ? words === 2 && this.#get(version)
        : this.#isWord(VERSIONS) && this.#versions(words - 1);
    const isSet = type === CollectionType.set;
    if (words !== 3 || !(isSet || type === CollectionType.hash) || !this.#isWord(isSet ? SISMEMBER : HGET))
      return false;
    const isFound = this.#nextWord() ? this.#findNextWord(true) : undefined;
    if (isFound === true && !isSet) return this.#appendValue(this.#search.enterValue());
    writeReply(this.#out, isSet ? Number(isFound) : null, version);
    return isFound !== undefined;
  }

  #get(version: number): boolean {
    const search = this.#search;
    const isFound = this.#findNextWord(false);
    if (isFound !== true) {
      writeReply(this.#out, null, version);
      return isFound === false;
    }
    const end = search.length > REPLY_BYTES_MAX ? -1 : search.enterValue();
    if (end === -1 || search.varint() !== STRING_TYPE) return false;
    if (search.mark === 0) search.varint();
    search.varint();
    return this.#appendValue(end);
  }

  #versions(count: number): boolean {
    const search = this.#search;
    const { view, start, length } = this.#root;
    search.enterRoot(this.#root, ROOT_WALK.endOfNode(view, ROOT_WALK.topAt, start + length));
    search.varint();
    const firstVersion = search.varint();
    const versionFloor = search.varint();
    this.#out.appendText(`*${count}\r\n`);
    for (let left = count; left > 0; left--) {
      const isFound = this.#findNextWord(false);
      if (isFound === undefined || (isFound && search.mark === 0 && search.enterValue() === -1)) return false;
      if (isFound && search.mark === 0) search.varint();
      const stored = !isFound ? 0 : search.mark === 0 ? search.varint() : search.mark - 1;
      writeReply(this.#out, isFound ? versionOfNumber(stored, firstVersion, versionFloor) : 0, 2);
    }
    return count !== 0;
  }

  #nextWord(): boolean {
    const { view, start, length } = this.#commands;
    this.#wordStart = this.#wordEnd + 4;
    if (this.#wordStart > start + length) return false;
    this.#wordEnd = this.#wordStart + view.getUint32(this.#wordEnd, true);
    return this.#wordEnd <= start + length;
  }

  #isWord(word: Uint8Array): boolean {
    const { bytes } = this.#commands;
    if (this.#wordEnd - this.#wordStart !== word.length) return false;
    for (let at = 0; at < word.length; at++) if (bytes[this.#wordStart + at] !== word[at]) return false;
    return true;
  }

  /** Looks for the next word as a member, or as a key of a space. Undefined if there is no such word, or a page is absent. */
  #findNextWord(isMember: boolean): boolean | undefined {
    if (!this.#nextWord()) return undefined;
    const search = this.#search;
    const { sought } = search;
    const { bytes } = this.#commands;
    const from = this.#wordStart;
    const length = this.#wordEnd - from;
    const prefixBytes = isMember ? 4 : 1;
    sought.end = 0;
    sought.reserve(prefixBytes + length);
    if (isMember) {
      const hash = memberHashAt(bytes, from, from + length);
      // The commands refuse a field that would sort among the expiries.
      if (hash === -1) return undefined;
      sought.view.setInt32(0, hash);
    } else sought.bytes[0] = BY_NAME;
    for (let at = 0; at < length; at++) sought.bytes[prefixBytes + at] = bytes[from + at];
    search.enterRoot(this.#root, ROOT_WALK.hotAt);
    if (ROOT_WALK.hotAt !== 0 && search.find()) return true;
    search.enterRoot(this.#root, ROOT_WALK.topAt);
    return search.find();
  }

  /** Replies with the bytes from the search's place up to `end`. */
  #appendValue(end: number): boolean {
    const { place, at } = this.#search;
    if (end < at || end - at > REPLY_BYTES_MAX) return false;
    const out = this.#out;
    const to = beginBulk(out, end - at);
    this.#value.point(place.bytes, place.view, at, end - at).copyTo(out.bytes, out.view, to);
    return true;
  }
}
