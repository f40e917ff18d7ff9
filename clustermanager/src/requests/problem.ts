import { MemDbError } from '@memdb/client';
import type { ErrorCodeName } from '@memdb/protocol';
import { HTTPException } from 'hono/http-exception';
import { z } from 'zod';
import { reportUnexpected } from '../events/unexpected-errors.js';

/** Errors in the format of RFC 9457, with the codes of the protocol and a few of the manager's own. */
export const problemSchema = z
  .object({
    type: z.string().describe('urn:memdb:error:CODE'),
    title: z.string().describe('the code'),
    status: z.number().int(),
    detail: z.string().describe('a sentence that says what to do'),
    code: z.string().describe('stable; those of PROTOCOL.md, or one of the manager'),
    outcome: z.enum(['not-applied', 'unknown']).describe('what became of the request'),
    retryable: z.boolean(),
    node: z.union([z.number(), z.string()]).optional(),
    operationId: z
      .string()
      .optional()
      .describe('of a serial operation: POST /operations/resolve reports what became of it'),
  })
  .meta({ id: 'Problem' });

export type Problem = z.infer<typeof problemSchema>;

/** A failure of a request to the manager itself. */
export class ApiError extends Error {
  readonly status: number;
  readonly code: string;
  readonly headers: Readonly<Record<string, string>>;

  constructor(status: number, code: string, message: string, headers: Readonly<Record<string, string>> = {}) {
    super(message);
    this.name = 'ApiError';
    this.status = status;
    this.code = code;
    this.headers = headers;
  }
}

export function badRequest(message: string): ApiError {
  return new ApiError(400, 'bad-request', message);
}

/** The HTTP status for each error code of a node or the client. None is 500, which means a bug in the manager. */
const HTTP_STATUS_BY_ERROR_CODE: Readonly<Record<ErrorCodeName, number>> = {
  'bad-request': 400,
  'authentication-failed': 502,
  'not-permitted': 403,
  'unsupported-version': 502,
  'frame-too-large': 413,
  'tls-failed': 502,
  'key-empty': 400,
  'key-too-large': 413,
  'value-too-large': 413,
  'batch-too-large': 413,
  unavailable: 503,
  overloaded: 503,
  timeout: 504,
  'connection-lost': 502,
  'wrong-epoch': 503,
  'not-founded': 503,
  'shutting-down': 503,
  'storage-full': 507,
  'memory-full': 507,
  'clock-ahead': 503,
  'not-replica': 503,
  'storage-failed': 502,
  'wrong-type': 409,
  'no-number': 409,
  'counter-overflow': 409,
  'serial-key': 409,
  'not-supported': 501,
  'operation-forgotten': 409,
  'snapshot-lost': 409,
  'wrong-cluster': 502,
  'duplicate-node': 502,
  'same-node': 502,
  'client-closed': 503,
  aborted: 503,
  'queue-full': 503,
  'out-of-bounds': 409,
  duplicate: 409,
  'index-building': 503,
  'lease-lost': 409,
  'too-late': 409,
};

/** Throws the error for a body that could not be read to its end. */
export function throwTruncatedBody(): never {
  throw badRequest('The connection ended before the body was there.');
}

/** Throws the error of one step of several. Whatever became of that step, the earlier ones may have taken effect. */
export function throwAsUnknown(error: unknown): never {
  if (!(error instanceof MemDbError) || error.outcome === 'unknown') throw error;
  throw new MemDbError(error.code, error.message, { outcome: 'unknown', retryable: error.retryable, cause: error });
}

/** The problem document and headers for an error. It reports an unexpected one. */
export function problemOf(error: unknown): { readonly problem: Problem; readonly headers: Record<string, string> } {
  if (error instanceof ApiError) {
    const { status, code, message } = error;
    // HTTP wants every 401 to say how to authenticate.
    const headers = status === 401 ? { 'WWW-Authenticate': 'Bearer', ...error.headers } : error.headers;
    return { problem: buildProblem(status, code, message, 'not-applied', status === 429 || status === 503), headers };
  }
  if (error instanceof HTTPException && error.status < 500) {
    // Thrown by the framework before validation, for malformed JSON or an unreadable body.
    const { status, message } = error;
    return { problem: buildProblem(status, 'bad-request', `${message}.`, 'not-applied', false), headers: {} };
  }
  if (error instanceof MemDbError) {
    const { code, message, outcome, retryable, node, operationId } = error;
    const problem = {
      ...buildProblem(HTTP_STATUS_BY_ERROR_CODE[code], code, message, outcome, retryable),
      node,
      operationId,
    };
    return { problem, headers: {} };
  }
  reportUnexpected(error);
  return {
    problem: buildProblem(500, 'internal', 'The manager failed; its log says why.', 'unknown', false),
    headers: {},
  };
}

/**
 * Like `problemOf`, for the data routes. There the status alone tells a program what to do: 504 if the request may
 * have been applied, 503 if it was not and can be retried.
 */
export function dataProblemOf(error: unknown): ReturnType<typeof problemOf> {
  const { problem, headers } = problemOf(error);
  const isOfCluster = error instanceof MemDbError && (problem.status >= 500 || problem.outcome === 'unknown');
  const status = !isOfCluster || problem.status === 501 ? problem.status : problem.outcome === 'unknown' ? 504 : 503;
  return {
    problem: { ...problem, status },
    headers: { ...(status === 503 ? { 'Retry-After': '1' } : {}), 'X-Content-Type-Options': 'nosniff', ...headers },
  };
}

/**
 * The problem of a batch whose operations have these problems, or undefined if none has one. It is the first, with the outcome
 * `unknown` if any write may have taken effect.
 */
export function batchProblemOf(
  operations: readonly { readonly isWrite: boolean; readonly problem: Problem | undefined }[],
): Problem | undefined {
  const at = operations.findIndex(({ problem }) => problem !== undefined);
  const first = operations[at]?.problem;
  if (first === undefined) return undefined;
  const mayHaveWritten = operations.some(({ isWrite, problem }) => isWrite && problem?.outcome !== 'not-applied');
  const count = operations.filter(({ problem }) => problem !== undefined).length;
  const summary = `${count} of ${operations.length} operations failed${mayHaveWritten ? ', and writes may have taken effect' : ''}`;
  const detail = `${summary}. The first is at index ${at}: ${first.detail}`;
  const [status, outcome] = mayHaveWritten ? [504, 'unknown' as const] : [first.status, first.outcome];
  return buildProblem(status, first.code, detail, outcome, first.retryable);
}

function buildProblem(
  status: number,
  code: string,
  detail: string,
  outcome: Problem['outcome'],
  retryable: boolean,
): Problem {
  return { type: `urn:memdb:error:${code}`, title: code, status, detail, code, outcome, retryable };
}
