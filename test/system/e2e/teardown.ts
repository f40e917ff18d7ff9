/** What ends with a test, or with a program that runs real nodes without one: AVA's test context is one. */
export interface Teardown {
  teardown(end: () => void | Promise<void>): void;
}

/** That of a program: the last thing that was begun ends first. */
export class ProgramTeardown implements Teardown {
  readonly #ends: (() => void | Promise<void>)[] = [];

  teardown(end: () => void | Promise<void>): void {
    this.#ends.push(end);
  }

  async end(): Promise<void> {
    for (const end of this.#ends.splice(0).reverse()) await end();
  }
}
