/** Registers cleanups for the end of a test or of a standalone program. AVA's test context implements it. */
export interface Teardown {
  teardown(end: () => void | Promise<void>): void;
}

/** The `Teardown` of a standalone program. Runs the cleanups in reverse order. */
export class ProgramTeardown implements Teardown {
  readonly #ends: (() => void | Promise<void>)[] = [];

  teardown(end: () => void | Promise<void>): void {
    this.#ends.push(end);
  }

  async end(): Promise<void> {
    for (const end of this.#ends.splice(0).reverse()) await end();
  }
}
