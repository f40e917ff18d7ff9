import { ProtocolError } from '@memdb/protocol';

/** Returns the result of `read`, or undefined if it throws `ProtocolError`. Any other exception is a bug. */
export function unlessRejected<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    return undefined;
  }
}
