import { create } from '@bufbuild/protobuf';
import { Code, ConnectError } from '@connectrpc/connect';
import { badRequest, dataProblemOf, type Problem } from '../requests/problem.js';
import { type Failure, FailureSchema, Outcome } from './generated/memdb_pb.js';

type OutgoingDetails = ConstructorParameters<typeof ConnectError>[3];

/** The gRPC code for each HTTP status. Many clients retry `Unavailable`, so it must mean that nothing was applied. */
const GRPC_CODE_BY_HTTP_STATUS: Readonly<Record<number, Code>> = {
  400: Code.InvalidArgument,
  401: Code.Unauthenticated,
  403: Code.PermissionDenied,
  409: Code.FailedPrecondition,
  413: Code.InvalidArgument,
  422: Code.InvalidArgument,
  501: Code.Unimplemented,
  503: Code.Unavailable,
  504: Code.DeadlineExceeded,
};

/** A request that is no well-formed call. gRPC's table of status codes has one for each such fault. */
export function framingError(code: Code.Unimplemented | Code.Internal, message: string): ConnectError {
  return withFailure(code, dataProblemOf(badRequest(message)).problem);
}

export function unparsableError(): ConnectError {
  return framingError(Code.Internal, 'The message is malformed.');
}

/** The error of a call whose deadline has passed. `Unavailable` would invite a retry, for which no time is left. */
export function pastDeadline(error: ConnectError): ConnectError {
  if (error.code !== Code.Unavailable) return error;
  return new ConnectError(error.rawMessage, Code.DeadlineExceeded, undefined, error.details as OutgoingDetails);
}

/** Escapes no punctuation in `grpc-message`, since `@grpc/grpc-js` would show `;` and `,` as their escapes. */
export function withReadableMessage(trailers: Headers): Headers {
  const message = trailers.get('grpc-message');
  if (message !== null) trailers.set('grpc-message', encodeURI(decodeURIComponent(message)));
  return trailers;
}

/** Converts any error into a gRPC error with the matching status code. */
export function toGrpcError(error: unknown): ConnectError {
  return error instanceof ConnectError ? error : problemToGrpcError(dataProblemOf(error).problem);
}

export function problemToGrpcError(problem: Problem): ConnectError {
  if (problem.code === 'internal') return withFailure(Code.Internal, problem);
  if (problem.outcome === 'unknown') return withFailure(Code.DeadlineExceeded, problem);
  if (problem.code === 'body-too-large') return withFailure(Code.ResourceExhausted, problem);
  return withFailure(GRPC_CODE_BY_HTTP_STATUS[problem.status] ?? Code.Internal, problem);
}

function withFailure(code: Code, problem: Problem): ConnectError {
  return new ConnectError(problem.detail, code, undefined, [{ desc: FailureSchema, value: failureOf(problem) }]);
}

/** Converts a problem document to the protobuf `Failure`, used in error details and for failed keys of a batch. */
export function failureOf({ code, outcome, detail }: Problem): Failure {
  const known = outcome === 'unknown' ? Outcome.UNKNOWN : Outcome.NOT_APPLIED;
  return create(FailureSchema, { code, outcome: known, message: detail });
}
