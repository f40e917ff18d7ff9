import type { DescMethod } from '@bufbuild/protobuf';
import { bearerToken } from '../auth/tokens.js';
import { checkBodyLength, principalOf, rejectIfShuttingDown } from '../data/admission.js';
import type { DataContext } from '../data/data-context.js';
import { BODY_BYTES_MAX, RESERVATION_BYTES_MIN } from '../limits.js';
import type { CallRequest } from '../platform/exchange.js';
import { throwTruncatedBody } from '../requests/problem.js';
import type { Caller } from './caller.js';
import { checkBatch, onlyMessageOf } from './messages.js';

export type Intake = (
  request: CallRequest,
) => Promise<{ readonly caller: Caller; readonly body: Buffer; readonly message: Buffer }>;

/** Authenticates the calls of a method, in any protocol, and reads their bodies within the limits. Hot path. */
export function intakeOf({ input, methodKind }: DescMethod, context: DataContext): Intake {
  const bytesMax = 2 * context.options.valueBytesMax + BODY_BYTES_MAX;
  const isBatch = input.fields.some(({ fieldKind }) => fieldKind === 'list');
  return async ({ authorization, contentType, exchange, read }) => {
    const principal = await principalOf(authorization, context, ['client', 'admin']);
    rejectIfShuttingDown(context);
    const pieces: Uint8Array[] = [];
    let bytes = 0;
    const isWhole = await read((piece) => {
      bytes += piece.length;
      checkBodyLength(bytes, bytesMax);
      context.budget.reserve(exchange, piece.length);
      pieces.push(piece);
    });
    if (!isWhole) throwTruncatedBody();
    const body = Buffer.concat(pieces.splice(0));
    const message = onlyMessageOf(body, contentType);
    if (isBatch) checkBatch(message, contentType, input);
    // A watch lives long. If it kept the few bytes of its request, it would be the oldest holder and evicted first.
    if (methodKind === 'server_streaming' && bytes < RESERVATION_BYTES_MIN && exchange !== undefined)
      context.budget.release(exchange);
    return { caller: { principal, token: bearerToken(authorization), exchange }, body, message };
  };
}
