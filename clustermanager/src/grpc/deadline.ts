/** The longest gRPC deadline. Node.js fires a timer above 24.8 days at once, which would fail the call immediately. */
const DEADLINE_DAYS_MAX = 24;
const DEADLINE_MS_MAX: number = DEADLINE_DAYS_MAX * 86_400_000;

/** Milliseconds per unit of the `grpc-timeout` header. Smaller units are omitted: they cannot overflow a timer. */
const MS_PER_UNIT: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000 };

/**
 * Rewrites a deadline that is too far away for a timer. It is removed from a stream, whose client enforces it. For
 * a unary call it is capped, so that the operation still gets the longest timeout.
 */
export function limitDeadline(header: Headers, isUnary: boolean): void {
  const limit = (name: string, ms: number, longest: string): void => {
    if (!(ms > DEADLINE_MS_MAX)) return;
    if (isUnary) header.set(name, longest);
    else header.delete(name);
  };
  const grpc = header.get('grpc-timeout') ?? '';
  limit('grpc-timeout', Number(grpc.slice(0, -1)) * (MS_PER_UNIT[grpc.slice(-1)] ?? 0), `${DEADLINE_DAYS_MAX * 24}H`);
  limit('connect-timeout-ms', Number(header.get('connect-timeout-ms')), `${DEADLINE_MS_MAX}`);
}
