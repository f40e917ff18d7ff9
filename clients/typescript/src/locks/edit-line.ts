import {
  BodyReader,
  Consistency,
  decodeLockLine,
  encodeLineEdits,
  LINE_CHANGE_HEAD,
  type MemDbError,
  Opcode,
} from '@memdb/protocol';
import type { Calls } from '../calls/calls.js';
import type { OperationOptions } from '../options.js';
import type { CallContext } from '../request/call-context.js';
import { FOR_EVER, GET_VERSION, SerialKeyRequest } from '../request/key-requests.js';
import type { Version } from '../request/quorum-result.js';
import type { ReadBody } from '../request/request.js';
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

/** Applies the edits to the lock with this stored key, or without any reads it. Nobody may change the key's bytes. Hot path. */
export function editLine(
  calls: Calls,
  key: Uint8Array,
  edits: readonly Edit[],
  limits: OperationOptions,
): Promise<LineVersion> {
  const context = calls.context('this call', limits);
  context.lane = 'locks';
  context.isOrdered = false;
  context.level = Consistency.serial;
  const reply =
    edits.length === 0
      ? calls.sendForKey(GET_VERSION, key, '', context).then(decode)
      : change(calls, key, edits, context);
  return reply.then(
    (version) => (version.tickets === undefined ? Promise.reject(noLockError(key)) : (version as LineVersion)),
    (error: MemDbError) => Promise.reject(error.code === 'wrong-type' ? noLockError(key) : error),
  );
}

function decode({ bytes, stamp }: Pick<Version, 'bytes' | 'stamp'>): Reply {
  return { tickets: bytes === undefined ? [] : decodeLockLine(bytes), counter: stamp.counter };
}

/** The line of a lock that was free is the ticket as it was sent, and need not be parsed. */
function change(calls: Calls, key: Uint8Array, edits: readonly Edit[], context: CallContext): Promise<Reply> {
  const sent = encodeLineEdits(edits);
  const read: ReadBody<Reply> = (bytes, view, start, end) => {
    const body = new BodyReader('reply to change', bytes, view, start, end);
    const { counter } = body.stamp();
    body.flag('applied');
    const hasValue = body.flag('value');
    body.skip(ZEROS_AND_EXPIRY_BYTES, 'expiry');
    const isOwn = hasValue && edits.length === 1 && readText(bytes, body.at, end) === sent.slice(1);
    if (isOwn) return { tickets: [(edits[0] as Edit).ticket], counter };
    return { tickets: hasValue ? decodeLockLine(bytes.subarray(body.at, end)) : [], counter };
  };
  return calls.send(new SerialKeyRequest(Opcode.change, key, LINE_CHANGE_HEAD + sent, FOR_EVER, read), context);
}
