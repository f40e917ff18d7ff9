import {
  BodyReader,
  decodeLockLine,
  encodeLineEdits,
  LINE_CHANGE_HEAD,
  type MemDbError,
  Opcode,
} from '@memdb/protocol';
import type { Calls } from '../calls/calls.js';
import { serialKeyOperation } from '../calls/serial-operation.js';
import type { OperationOptions } from '../options.js';
import { Form, LANE, type LaneOption } from '../request/operation.js';
import type { Version } from '../request/quorum-result.js';
import { readText } from '../request/text.js';
import { type Edit, noLockError, type Ticket } from './tickets.js';

const ZEROS_AND_EXPIRY_BYTES = 10;

/** A version of a lock's key: its line, and the counter of its stamp. */
export interface LineVersion {
  readonly tickets: readonly Ticket[];
  readonly counter: number;
}

/** `tickets` is undefined if the value is no lock. */
type Reply = Omit<LineVersion, 'tickets'> & { readonly tickets: readonly Ticket[] | undefined };
type Options = OperationOptions & LaneOption;

/** Applies the edits to the lock with this stored key, or without any reads it. Nobody may change the key's bytes. Hot path. */
export function editLine(
  calls: Calls,
  key: Uint8Array,
  edits: readonly Edit[],
  limits: OperationOptions,
): Promise<LineVersion> {
  // Spreading beside a symbol is slow.
  const options: Options = Object.assign({ [LANE]: 'locks' } as const, limits);
  const reply = edits.length === 0 ? read(calls, key, options).then(decode) : change(calls, key, edits, options);
  return reply.then(
    (version) => (version.tickets === undefined ? Promise.reject(noLockError(key)) : (version as LineVersion)),
    (error: MemDbError) => Promise.reject(error.code === 'wrong-type' ? noLockError(key) : error),
  );
}

function decode({ bytes, stamp }: Pick<Version, 'bytes' | 'stamp'>): Reply {
  return { tickets: bytes === undefined ? [] : decodeLockLine(bytes), counter: stamp.counter };
}

function read(calls: Calls, key: Uint8Array, options: Options): Promise<Version> {
  return calls.runKeyOperation(Opcode.get, Form.version, key, '', { ...options, consistency: 'serial' });
}

/** The line of a lock that was free is the ticket as it was sent, and need not be parsed. */
function change(calls: Calls, key: Uint8Array, edits: readonly Edit[], options: Options): Promise<Reply> {
  const sent = encodeLineEdits(edits);
  const request = { expected: undefined, value: LINE_CHANGE_HEAD + sent, ttlMs: 0 };
  return calls.serial(serialKeyOperation(Opcode.change, key, request, true), options, (bytes, view, start, end) => {
    const body = new BodyReader('reply to change', bytes, view, start, end);
    const { counter } = body.stamp();
    const applied = body.flag('applied');
    const hasValue = body.flag('value');
    body.skip(ZEROS_AND_EXPIRY_BYTES, 'expiry');
    const isOwn = hasValue && edits.length === 1 && readText(bytes, body.at, end) === sent.slice(1);
    if (isOwn) return { applied, tickets: [(edits[0] as Edit).ticket], counter };
    return { applied, tickets: hasValue ? decodeLockLine(bytes.subarray(body.at, end)) : [], counter };
  });
}
