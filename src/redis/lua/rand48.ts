const MULTIPLIER = 0x5deece66dn;
const INCREMENT = 0xbn;
const OUTPUT_MAX: number = 2 ** 31 - 1;

/** POSIX's `lrand48`, which Redis uses for `math.random`, so that a seed gives the same sequence as in Redis. */
export class Rand48 {
  /**
   * The generator's 48-bit state. It becomes a `bigint` only on first use, since most scripts need no random numbers.
   */
  #state: bigint | number = 0;

  /** Sets all 48 bits of the state. */
  setState(state: number): void {
    this.#state = state;
  }

  /** Seeds the generator as C's `srand48` does. */
  seed(seed: number): void {
    this.setState((seed >>> 0) * 2 ** 16 + 0x330e);
  }

  /** Returns the next pseudo-random number in [0, 1). */
  nextFraction(): number {
    this.#state = BigInt.asUintN(48, BigInt(this.#state) * MULTIPLIER + INCREMENT);
    return (Number(this.#state >> 17n) % OUTPUT_MAX) / OUTPUT_MAX;
  }
}
