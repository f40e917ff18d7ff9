import {
  clientOperationId,
  encodeKeyChange,
  type KeyChange,
  Namespace,
  Opcode,
  type SerialRequest,
} from '@memdb/protocol';
import { applyChange } from '../../support/apply-change.js';
import type { SimRandom } from '../world/sim-random.js';
import { type BareClient, type BareReply, LEVEL } from './bare-client.js';

const NO_LIMIT = 2 ** 20;
const NO_STAMP = { counter: 0, node: 0 };
const MOST = 2n ** 62n;
const TIMEOUT_MS = 20_000;

/**
 * Sends operations on its own keys over one connection without waiting for answers. Compares each answer with that of a
 * map which runs the operations in order (docs/reference/client.md#order-and-sessions).
 */
export class Pipeline {
  readonly wrong: string[] = [];
  asked = 0;
  answered = 0;
  readonly #name: string;
  readonly #random: SimRandom;
  readonly #connection: BareClient;
  readonly #keys: readonly string[];
  /** Share of serial operations. */
  readonly #serialShare: number;
  readonly #values: Map<string, string> = new Map();

  constructor(name: string, random: SimRandom, connection: BareClient, keys: readonly string[], serialShare: number) {
    this.#name = name;
    this.#random = random;
    this.#connection = connection;
    this.#keys = keys;
    this.#serialShare = serialShare;
  }

  /** Sends `count` operations in one write. */
  send(count: number): void {
    this.#connection.together(() => {
      for (let index = 0; index < count; index++) this.#sendOperation(this.#random.pick(this.#keys));
    });
  }

  #sendOperation(key: string): void {
    const random = this.#random;
    if (random.chance(this.#serialShare)) {
      this.#sendSerial(key);
      return;
    }
    const connection = this.#connection;
    const level = random.pick([LEVEL.quorum, LEVEL.quorum, LEVEL.quorum, LEVEL.all]);
    const value = this.#value();
    const held = this.#values.get(key);
    switch (random.pick(['get', 'get', 'get', 'set', 'set', 'delete', 'getMany', 'quorumGet'] as const)) {
      case 'get':
        connection.get(key, level, this.#expect(`get ${key}`, held, valueIn), TIMEOUT_MS);
        return;
      case 'quorumGet':
        connection.quorumGet(key, 0, this.#expect(`quorumGet ${key}`, held, valueIn), TIMEOUT_MS);
        return;
      case 'getMany': {
        const expected = this.#keys.map((each) => this.#values.get(each));
        const resultOf = ({ items = [] }: BareReply): unknown =>
          items.map((item) => {
            if (item.kind === 'error') return item.error.message;
            return item.kind === 'value' ? textOf(item.bytes) : undefined;
          });
        connection.getMany(this.#keys, level, this.#expect('getMany', expected, resultOf), TIMEOUT_MS);
        return;
      }
      case 'set':
        this.#values.set(key, value);
        connection.set(key, value, level, this.#expect(`set ${key} ${value}`, undefined, nothing), TIMEOUT_MS);
        return;
      case 'delete':
        this.#values.delete(key);
        connection.delete(key, level, this.#expect(`delete ${key}`, undefined, nothing), TIMEOUT_MS);
    }
  }

  #sendSerial(key: string): void {
    const random = this.#random;
    const held = this.#values.get(key);
    const value = this.#value();
    const kind = random.pick(['get', 'set', 'cas', 'change', 'change'] as const);
    if (kind === 'get') {
      this.#serial(Opcode.get, key, {}, this.#expect(`serial get ${key}`, held, valueIn));
    } else if (kind === 'set') {
      this.#values.set(key, value);
      const done = this.#expect(`serial set ${key} ${value}`, undefined, nothing);
      this.#serial(Opcode.set, key, { value: Buffer.from(value) }, done);
    } else if (kind === 'cas') {
      const expected = random.chance(0.7) ? held : value;
      const applied = expected === held;
      if (applied) this.#values.set(key, value);
      const request = {
        expected: expected === undefined ? undefined : Buffer.from(expected),
        value: Buffer.from(value),
      };
      const result = { applied, actual: applied ? undefined : held };
      const resultOf = ({ cas }: BareReply): unknown => ({ applied: cas?.applied, actual: textOf(cas?.actual) });
      this.#serial(Opcode.cas, key, request, this.#expect(`cas ${key} ${expected} ${value}`, result, resultOf));
    } else this.#change(key, held, value);
  }

  #change(key: string, held: string | undefined, value: string): void {
    const random = this.#random;
    const change: KeyChange = {
      condition: random.pick([{ kind: 'none' }, { kind: 'none' }, { kind: 'absent' }, { kind: 'present' }]),
      effect: random.pick([
        { kind: 'add', amount: 1n, least: -MOST, most: MOST, saturates: false },
        { kind: 'add', amount: 1n, least: -MOST, most: MOST, saturates: false },
        { kind: 'put', value: Buffer.from(value) },
        { kind: 'remove' },
      ]),
      expiry: { kind: 'never' },
      tells: random.pick(['before', 'after']),
    };
    const content = { value: held === undefined ? undefined : Buffer.from(held), expiresAtMs: 0, stamp: NO_STAMP };
    const changed = applyChange(content, change, NO_LIMIT);
    const applied = changed.kind === 'applied';
    const next = applied ? textOf(changed.value) : held;
    if (next === undefined) this.#values.delete(key);
    else this.#values.set(key, next);
    const result = { applied, value: change.tells === 'before' ? held : next };
    const resultOf = ({ change: reply }: BareReply): unknown => ({
      applied: reply?.applied,
      value: textOf(reply?.value),
    });
    const what = `change ${key}: ${change.condition.kind} ${change.effect.kind} ${value}`;
    this.#serial(Opcode.change, key, { value: encodeKeyChange(change) }, this.#expect(what, result, resultOf));
  }

  /** All values are numbers, so that each can be added to. */
  #value(): string {
    return `${this.asked * 1000}`;
  }

  #serial(opcode: number, key: string, request: Partial<SerialRequest>, done: (reply: BareReply) => void): void {
    const connection = this.#connection;
    connection.counter++;
    const id = opcode === Opcode.get ? undefined : clientOperationId(connection.counter, 1, this.#random.uint32());
    const asked = { namespace: Namespace.key, ttlMs: 0, isRepeated: false, expected: undefined, value: undefined };
    connection.serial(opcode, { ...asked, key: Buffer.from(key), id, ...request }, done, TIMEOUT_MS);
  }

  /** `resultOf` extracts the part of a reply that is compared with `expected`. */
  #expect(what: string, expected: unknown, resultOf: (reply: BareReply) => unknown): (reply: BareReply) => void {
    const number = ++this.asked;
    return (reply) => {
      this.answered++;
      const result = reply.error === undefined ? resultOf(reply) : reply.error.message;
      if (reply.error === undefined && textFor(result) === textFor(expected)) return;
      this.wrong.push(`${this.#name}, ${number}, ${what}: ${textFor(result)} instead of ${textFor(expected)}`);
    };
  }
}

function valueIn({ value }: BareReply): string | undefined {
  return value;
}

function nothing(): undefined {
  return undefined;
}

function textOf(bytes: Uint8Array | undefined): string | undefined {
  return bytes === undefined ? undefined : Buffer.from(bytes).toString();
}

function textFor(result: unknown): string {
  return JSON.stringify(result, (_, value) => (value === undefined ? 'absent' : value)) ?? 'absent';
}
