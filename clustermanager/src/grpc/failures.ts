import { create } from '@bufbuild/protobuf';
import { Code, ConnectError } from '@connectrpc/connect';
import { dataProblemOf, type Problem } from '../requests/problem.js';
import { type Failure, FailureSchema, Outcome } from './generated/memdb_pb.js';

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
};

/** Converts any error into a gRPC error with the matching status code. */
export function toGrpcError(error: unknown): ConnectError {
  return error instanceof ConnectError ? error : problemToGrpcError(dataProblemOf(error).problem);
}

export function problemToGrpcError(problem: Problem): ConnectError {
  const isUnknown = problem.outcome === 'unknown' && problem.code !== 'internal';
  const code = isUnknown ? Code.DeadlineExceeded : (GRPC_CODE_BY_HTTP_STATUS[problem.status] ?? Code.Internal);
  return new ConnectError(problem.detail, code, undefined, [{ desc: FailureSchema, value: failureOf(problem) }]);
}

/** Converts a problem document to the protobuf `Failure`, used in error details and for failed keys of a batch. */
export function failureOf({ code, outcome, detail }: Problem): Failure {
  const known = outcome === 'unknown' ? Outcome.UNKNOWN : Outcome.NOT_APPLIED;
  return create(FailureSchema, { code, outcome: known, message: detail });
}
