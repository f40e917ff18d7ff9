import { isLentPage, type Page } from '../model/page.js';
import { PAGE_INLINE_VALUE_BYTES_MAX } from './limits.js';
import type { PageReader } from './page-reader.js';
import { CHILDLESS_PAGE_PREFIX, type LeafValue, PageBodyBuilder, PageBodyParser, type TreeNode } from './tree-node.js';
import { type Sliced, WORK_COSTS } from './work.js';

/** Gives new pages their names, and collects them for the log, children before their parents. Hot path. */
export class PageWriter {
  readonly pages: Page[] = [];
  /** Of all pages so far. */
  writtenBytes = 0;
  readonly reader: PageReader;
  /** The longest body that fits into a segment of the log. */
  readonly pageBytesMax: number;
  readonly #nextName: () => string;

  constructor(reader: PageReader, nextName: () => string, pageBytesMax: number) {
    this.pageBytesMax = pageBytesMax;
    this.reader = reader;
    reader.unlogged = this.pages;
    this.#nextName = nextName;
  }

  /** Returns the name of the new page. */
  write(body: string): string {
    const name = this.#nextName();
    this.reader.work.spent += WORK_COSTS.writtenPage + body.length * WORK_COSTS.copiedByte;
    this.writtenBytes += body.length;
    this.pages.push({ name, body });
    return name;
  }

  /** Writes a node whose children are written, with its long values. Returns the name of its page. */
  writeNode(node: TreeNode): string {
    if (node.isLeaf) this.writeBelow(node);
    return this.write(new PageBodyBuilder().node(node).body);
  }

  /** Drops the collected pages that a root does not reach, since later ones have replaced them. */
  keepOnlyPagesOf(root: string): void {
    const { pages } = this;
    const reached = new Set(new PageBodyParser(root).names());
    let first = pages.length;
    for (let at = pages.length - 1; at >= 0; at--) {
      if (!reached.has(pages[at].name)) continue;
      for (const name of new PageBodyParser(pages[at].body).names()) reached.add(name);
      pages[--first] = pages[at];
    }
    pages.splice(0, first);
  }

  /** The value, or a reference to a page with it if it is longer than `inlineBytesMax`. */
  storedValue(value: LeafValue, inlineBytesMax: number): LeafValue {
    if (typeof value !== 'string')
      return isLentPage(value.name) ? { name: this.write(this.reader.body(value.name)), length: value.length } : value;
    if (value.length <= inlineBytesMax) return value;
    return { name: this.write(CHILDLESS_PAGE_PREFIX + value), length: value.length };
  }

  /**
   * Writes the new or lent nodes and the long values below a frozen node, and puts their names in their places. Returns false if it
   * has stopped when the fuel spent reached `end`; the next call goes on there.
   */
  writeBelow(node: TreeNode, end: number = Number.POSITIVE_INFINITY): boolean {
    const { items, isLeaf } = node;
    for (let at = 0; at < items.length; at++) {
      const item = items[at];
      if (isLeaf) {
        if (this.reader.work.spent >= end) return false;
        items[at] = this.storedValue(item as LeafValue, PAGE_INLINE_VALUE_BYTES_MAX);
      } else if (typeof item !== 'string' || isLentPage(item)) {
        const child = typeof item === 'string' ? this.reader.node(item) : (item as TreeNode);
        if (child.name === undefined) {
          if (this.reader.work.spent >= end || !this.writeBelow(child, end)) return false;
          child.name = this.write(new PageBodyBuilder().node(child).body);
          this.reader.onWritten(child.name, child);
        }
        items[at] = child.name;
      }
    }
    return true;
  }

  /** `writeBelow` in slices. One ends with the first long value, so that a round can take it. */
  *writingBelow(node: TreeNode): Sliced<void> {
    const { work } = this.reader;
    for (let isWritten = false; !isWritten;) {
      const end = work.spent + 4 * WORK_COSTS.writtenPage;
      isWritten = this.writeBelow(node, end);
      if (work.spent >= end) yield;
    }
  }
}
