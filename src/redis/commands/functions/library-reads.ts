import type { Libraries } from './libraries.js';

/** How far a connection's input has come, in bytes since its start. */
export interface InputProgress {
  readonly receivedBytes: number;
  /** The end of the command that is being begun. */
  readonly parsedBytes: number;
}

/** For a request over HTTP, whose commands arrive together. */
const ALL_AT_ONCE: InputProgress = { receivedBytes: 0, parsedBytes: 0 };

interface Read {
  readonly receivedBytes: number;
  result: Libraries | Promise<Libraries>;
}

/**
 * An FCALL must see every change that was answered before it was sent. So one read of the libraries serves all commands
 * of a connection that had arrived when it began.
 */
export class LibraryReads {
  readonly #input: () => InputProgress;
  #last: Read | undefined;

  constructor(input: () => InputProgress = () => ALL_AT_ONCE) {
    this.#input = input;
  }

  /** The read that serves the current command, if there is one. */
  get usable(): Libraries | Promise<Libraries> | undefined {
    const last = this.#last;
    return last !== undefined && this.#input().parsedBytes <= last.receivedBytes ? last.result : undefined;
  }

  /** Notes a read that has just begun. */
  add(reading: Promise<Libraries>): Promise<Libraries> {
    const read: Read = { receivedBytes: this.#input().receivedBytes, result: reading };
    this.#last = read;
    reading.then(
      (libraries) => {
        read.result = libraries;
      },
      () => this.forget(),
    );
    return reading;
  }

  forget(): void {
    this.#last = undefined;
  }
}
