/**
 * The position of a key and its value in a buffer, as a request carries them. The object is reused, so that an
 * operation allocates nothing. Its contents are valid only during the call that gets it; a callee must copy what it
 * needs later. Hot path.
 */
export class KeyValue {
  bytes: Uint8Array = NO_BYTES;
  /** Covers the same memory as `bytes`. */
  view: DataView = NO_VIEW;
  /** `keyHash` of the key, with the seed of the cluster. */
  hash = 0;
  keyStart = 0;
  keyLength = 0;
  valueStart = 0;
  /** 0 for reads and deletions. */
  valueLength = 0;
  /** When the value expires, Unix milliseconds; 0: never. */
  expiresAtMs = 0;

  /** Forgets the last key and value, whose buffer may hold another client's bytes by now. */
  clear(): void {
    this.hash = this.keyLength = this.valueLength = 0;
  }

  /** Copies the key and value of `other` into a new buffer. */
  copyFrom(other: KeyValue): void {
    const { keyLength, valueLength } = other;
    this.bytes = new Uint8Array(keyLength + valueLength);
    this.bytes.set(other.bytes.subarray(other.keyStart, other.keyStart + keyLength));
    this.bytes.set(other.bytes.subarray(other.valueStart, other.valueStart + valueLength), keyLength);
    this.view = new DataView(this.bytes.buffer);
    this.hash = other.hash;
    this.keyStart = 0;
    this.keyLength = keyLength;
    this.valueStart = keyLength;
    this.valueLength = valueLength;
    this.expiresAtMs = other.expiresAtMs;
  }

  copyKey(): Uint8Array {
    return Uint8Array.prototype.slice.call(this.bytes, this.keyStart, this.keyStart + this.keyLength);
  }

  copyValue(): Uint8Array {
    return Uint8Array.prototype.slice.call(this.bytes, this.valueStart, this.valueStart + this.valueLength);
  }
}

const NO_BYTES = new Uint8Array(0);
const NO_VIEW = new DataView(NO_BYTES.buffer);
