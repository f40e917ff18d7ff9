import {
  type ErrorCodeName,
  formatSeed,
  KEY_BYTES_HARD_MAX,
  MemDbError,
  type Outcome,
  type ProtocolError,
  tlsFailure,
  VALUE_BYTES_HARD_MAX,
  withoutOutcome,
} from '@memdb/protocol';
import { awaitedBy } from '../order/call-order.js';
import type { Address } from '../ports.js';
import { type Call, State } from './call.js';

// The errors that the client itself raises, each with its code, its outcome and advice.

/** The outcome of a request that was sent and never answered: a read had no effect, a write may have had one. */
function outcomeOfSent(call: Call): Outcome {
  return call.hasEffect ? 'unknown' : 'not-applied';
}

const NO_EFFECT_MESSAGE = 'It had no effect.';

function describeOutcome(call: Call, outcome: Outcome): string {
  if (outcome === 'not-applied') return NO_EFFECT_MESSAGE;
  const advice = call.request.hasId === true ? 'ask `db.resolve(error.operationId)`' : 'read the key to find out';
  return `It may have been applied, or may yet be: ${advice}.`;
}

export function badArgument(message: string): MemDbError {
  return new MemDbError('bad-request', message);
}

/** The error for an argument that Node.js, and not the client, has refused. */
export function refusedArgumentError(what: string, cause: unknown): MemDbError {
  const message = `${what}: ${(cause as Error | undefined)?.message ?? cause}`;
  return cause instanceof MemDbError ? cause : new MemDbError('bad-request', message, { cause });
}

export function keyLengthError(length: number): MemDbError {
  if (length === 0) return new MemDbError('key-empty', `The key is empty; a key has 1 to ${KEY_BYTES_HARD_MAX} bytes.`);
  return new MemDbError(
    'key-too-large',
    `The key is longer than ${KEY_BYTES_HARD_MAX} bytes, the most any cluster takes; use a shorter one.`,
  );
}

export function valueTooLarge(): MemDbError {
  return new MemDbError(
    'value-too-large',
    `The value is longer than ${VALUE_BYTES_HARD_MAX} bytes, the most any cluster takes; store it in parts.`,
  );
}

export function commandsTooLargeError(bytes: number): MemDbError {
  return new MemDbError(
    'batch-too-large',
    `The elements of this call take ${bytes} bytes, more than any cluster reads at once; send fewer at a time.`,
  );
}

export function timeoutError(call: Call): MemDbError {
  const { isSent, state, context } = call;
  if (state === State.waiting || state === State.held) return behindError(context.timeoutMs, awaitedBy(call));
  const outcome = isSent ? outcomeOfSent(call) : 'not-applied';
  const what = isSent ? 'No answer came' : 'The request could not be sent';
  return new MemDbError('timeout', `${what} within ${context.timeoutMs} ms. ${describeOutcome(call, outcome)}`, {
    outcome,
    node: call.attempt?.link.node,
  });
}

/** The error for an operation whose time ran out between attempts. See `repeatFailedError` for one that may have been applied. */
export function retriesTimedOutError(last: MemDbError, attempts: number, timeoutMs: number): MemDbError {
  const tries = attempts === 1 ? 'once' : `${attempts} times`;
  return new MemDbError(last.code, `${last.message} (tried ${tries} within ${timeoutMs} ms)`, {
    outcome: 'not-applied',
    retryable: last.retryable,
    node: last.node,
    cause: last,
  });
}

/** The failure of a repeat says nothing about the attempts before it. */
export function repeatFailedError(error: MemDbError): MemDbError {
  if (error.outcome === 'unknown') return error;
  const { code, retryable, node, isLasting, cause } = error;
  const message = `${withoutOutcome(error.message)}. An earlier attempt may have been applied: read the key to find out.`;
  return new MemDbError(code, message, { outcome: 'unknown', retryable, node, isLasting, cause });
}

/** The error of a write whose attempts have all turned out to have had no effect, or that was never sent. */
export function notAppliedError({ code, message, node, retryable, isLasting, cause }: MemDbError): MemDbError {
  const text = `${withoutOutcome(message)}. ${NO_EFFECT_MESSAGE}`;
  return new MemDbError(code, text, { outcome: 'not-applied', retryable, node, isLasting, cause });
}

/** The error of a call that is not sent again, since it might pass a later write. */
export function followedError(last: MemDbError | undefined): MemDbError {
  const why = last === undefined ? 'Its node was lost' : withoutOutcome(last.message);
  const message = `${why}. It was not sent again, since a later write to its key had followed it.`;
  return new MemDbError(last?.code ?? 'unavailable', message, {
    outcome: 'not-applied',
    retryable: false,
    node: last?.node,
  });
}

export function unreachableError(timeoutMs: number, reason: string): MemDbError {
  return new MemDbError('unavailable', `No node of the cluster answered within ${timeoutMs} ms: ${reason}`);
}

export function refusedKeyError(refusal: MemDbError): MemDbError {
  const message = `The cluster no longer accepts this client's access key: it was removed, or its secret has ended. Pass the current one to useKey. ${NO_EFFECT_MESSAGE}`;
  return new MemDbError('authentication-failed', message, {
    outcome: 'not-applied',
    node: refusal.node,
    cause: refusal,
  });
}

/** The error for a request to a specific node that is unreachable or, if `address` is undefined, does not exist. */
export function nodeUnreachableError(
  node: number,
  address: Address | undefined,
  timeoutMs: number,
  cause: MemDbError | undefined,
): MemDbError {
  const advice = isPermanent(cause) ? `. ${cause.message}` : ': see whether it runs.';
  const message =
    address === undefined
      ? `The cluster has no node ${node}.`
      : `Node ${node} (${formatSeed(address)}) could not be reached within ${timeoutMs} ms${advice}`;
  return new MemDbError('unavailable', message, { node, cause });
}

export function refusedByPlatformError(cause: unknown): MemDbError {
  const message = `Node.js refuses an address or an option of the connection: ${(cause as Error).message}`;
  return new MemDbError('bad-request', message, { cause, isLasting: true });
}

/** The error of a failed dial. A TLS failure becomes `tls-failed`, which is not retryable. */
export function dialFailedError(address: Address, cause: Error | undefined): MemDbError {
  if (isPermanent(cause)) return cause;
  return tlsFailure(formatSeed(address), cause) ?? connectionLostError(address, cause);
}

export function connectionLostError(address: Address, cause: Error | undefined): MemDbError {
  const why = cause === undefined ? 'it was closed' : reasonOf(cause);
  return new MemDbError('connection-lost', `The connection to ${formatSeed(address)} was lost: ${why}.`, {
    node: formatSeed(address),
    cause,
  });
}

/**
 * The message of a connection error. Joins the parts of an AggregateError, which Node.js reports without a message when
 * every address of a host name fails.
 */
function reasonOf(cause: Error): string {
  return 'errors' in cause && Array.isArray(cause.errors) ? cause.errors.map(reasonOf).join('; ') : cause.message;
}

export function malformedReplyError(address: Address, cause: ProtocolError): MemDbError {
  const node = formatSeed(address);
  return new MemDbError('connection-lost', `${node} sent something that is not a MemDB reply: ${cause.message}`, {
    node,
    cause,
  });
}

/** The error for one operation that was in flight on a lost connection. */
export function lostRequestError(call: Call, lost: MemDbError): MemDbError {
  const outcome = outcomeOfSent(call);
  return new MemDbError(lost.code, `${lost.message} ${describeOutcome(call, outcome)}`, {
    outcome,
    node: lost.node,
    cause: lost.cause,
  });
}

export function nodeNotInClusterError(address: Address): MemDbError {
  const node = formatSeed(address);
  return new MemDbError('not-founded', `The node at ${node} is in no cluster yet.`, { node });
}

export function clusterRestartedError(address: Address): MemDbError {
  const node = formatSeed(address);
  const message = `The node at ${node} has bootstrapped the cluster again. The client follows once no node of the former cluster answers.`;
  return new MemDbError('unavailable', message, { node });
}

/** The error for a request that cannot continue because the cluster has restarted without its data. */
export function clusterResetError(): MemDbError {
  const message = 'The cluster has restarted without its data since this began, so it was not continued. Begin anew.';
  return new MemDbError('connection-lost', message, { outcome: 'not-applied', retryable: false });
}

export function silentNodeError(call: Call, address: Address): MemDbError {
  return new MemDbError('timeout', `The node at ${formatSeed(address)} has gone silent.`, {
    outcome: call.isSent ? outcomeOfSent(call) : 'not-applied',
    node: formatSeed(address),
  });
}

export function abortedError(call: Call): MemDbError {
  const { isSent } = call;
  const outcome = isSent ? outcomeOfSent(call) : 'not-applied';
  const when = isSent ? 'after it was sent' : 'before it was sent';
  return new MemDbError('aborted', `The operation was aborted ${when}. ${describeOutcome(call, outcome)}`, {
    outcome,
    cause: call.context.signal?.reason,
  });
}

/** The error for an operation whose abort signal had already fired when it was called. */
export function abortedBeforeStartError(signal: AbortSignal): MemDbError {
  const message = `The operation was aborted before it began. ${NO_EFFECT_MESSAGE}`;
  return new MemDbError('aborted', message, { outcome: 'not-applied', cause: signal.reason });
}

export function closedError(): MemDbError {
  const message = `The client is closed. ${NO_EFFECT_MESSAGE}`;
  return new MemDbError('client-closed', message, { outcome: 'not-applied' });
}

export function connectFailedError(
  timeoutMs: number,
  seeds: readonly Address[],
  last: MemDbError | undefined,
): MemDbError {
  const where = seeds.map(formatSeed).join(', ');
  // Messages from nodes may lack a full stop.
  const why = (last?.message ?? 'nothing answered').replace(/\.?$/, '.');
  const advice = 'Check the addresses in the URL, and that the cluster is running.';
  return new MemDbError('unavailable', `No connection to ${where} within ${timeoutMs} ms: ${why} ${advice}`, {
    cause: last,
  });
}

export function tooManyWatchesError(most: number): MemDbError {
  const advice = 'End some, watch a shorter prefix that covers several, or raise maxInFlight.';
  return new MemDbError('queue-full', `This client has ${most} watches, half of maxInFlight. ${advice}`, {
    retryable: false,
  });
}

export function queueFullError(maxQueued: number): MemDbError {
  return new MemDbError(
    'queue-full',
    `${maxQueued} operations wait already (option maxQueued). It had no effect: wait for some of them first.`,
  );
}

/** The error for an operation that is shed because it would wait too long in the client's queue for a node. */
export function backlogError(node: number | string, waiting: number): MemDbError {
  const message = `Node ${node} does not keep up: ${waiting} operations wait for it already. ${NO_EFFECT_MESSAGE} Have fewer in flight at once, or try again later.`;
  return new MemDbError('overloaded', message, { node });
}

/** Errors that no retry can fix, because an access key, a URL or a version has to be corrected. */
const PERMANENT_ERROR_CODES: ReadonlySet<ErrorCodeName> = new Set<ErrorCodeName>([
  'authentication-failed',
  'not-permitted',
  'tls-failed',
  'unsupported-version',
  'wrong-cluster',
]);

export function isPermanent(error: Error | undefined): error is MemDbError {
  return error instanceof MemDbError && (PERMANENT_ERROR_CODES.has(error.code) || error.isLasting === true);
}

/** The error of a call whose turn has not come in its time. */
export function behindError(timeoutMs: number, awaited: string): MemDbError {
  const message = `The call waited ${timeoutMs} ms (timeoutMs) for ${awaited}. It had no effect.`;
  return new MemDbError('timeout', message, { outcome: 'not-applied' });
}

/** Quotes a string, so that a message tells "5000" from 5000. */
export function shownArgument(argument: unknown): string {
  return typeof argument === 'string' ? JSON.stringify(argument) : String(argument);
}

export function formatError(): MemDbError {
  const message = 'This call needs cluster format 10, which begins when all nodes have release 0.10.0 or a later one.';
  return new MemDbError('not-supported', message, { outcome: 'not-applied' });
}
