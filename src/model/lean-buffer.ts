import { OutgoingBuffer, spareBuffers, viewOf } from '@memdb/protocol';

const KEPT_BYTES_MAX: number = 8 * 1024;
const POOLED_BYTES_MIN: number = 32 * 1024;
const NO_BYTES = new Uint8Array(0);
const NO_VIEW = viewOf(NO_BYTES);

/** A buffer of one connection among thousands. It borrows what it needs beyond a few kilobytes, and only while it has content. */
export class LeanBuffer extends OutgoingBuffer {
  /** Its own memory, while it uses borrowed memory. */
  #ownBytes: Uint8Array = NO_BYTES;
  #ownView: DataView = NO_VIEW;

  protected override grow(needed: number): void {
    if (needed > KEPT_BYTES_MAX && this.bytes.length <= KEPT_BYTES_MAX) {
      this.#ownBytes = this.bytes;
      this.#ownView = this.view;
    }
    super.grow(needed > KEPT_BYTES_MAX ? Math.max(needed, POOLED_BYTES_MIN) : needed);
  }

  override replace(): void {
    this.switchTo(this.#ownBytes, this.#ownView);
    this.#ownBytes = NO_BYTES;
    this.#ownView = NO_VIEW;
  }

  override clearAndShrink(): void {
    this.end = 0;
    if (this.bytes.length <= KEPT_BYTES_MAX) return;
    spareBuffers.give(this.bytes);
    this.replace();
  }
}
