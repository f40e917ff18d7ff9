/**
 * Whether a failed operation took effect. `not-applied`: it did not and never will. `unknown`: it may have, or may
 * later.
 */
export type Outcome = 'not-applied' | 'unknown';

/**
 * Error codes by name. Names and numbers are stable and never reused. Numbers from 60 up are raised by the client and
 * never sent. PROTOCOL.md, "Errors", explains each code.
 */
export const ErrorCode = {
  'bad-request': 1,
  'authentication-failed': 2,
  'not-permitted': 3,
  'unsupported-version': 4,
  'frame-too-large': 5,
  'tls-failed': 6,
  'key-empty': 10,
  'key-too-large': 11,
  'value-too-large': 12,
  'batch-too-large': 13,
  unavailable: 20,
  overloaded: 21,
  timeout: 22,
  'connection-lost': 23,
  'wrong-epoch': 24,
  'not-founded': 25,
  'shutting-down': 26,
  'storage-full': 27,
  'memory-full': 28,
  'clock-ahead': 29,
  'not-replica': 30,
  'storage-failed': 31,
  'counter-overflow': 32,
  'no-number': 33,
  'serial-key': 40,
  'not-supported': 41,
  'operation-forgotten': 42,
  'wrong-cluster': 50,
  'duplicate-node': 51,
  'same-node': 52,
  'client-closed': 60,
  aborted: 61,
  'queue-full': 62,
} as const;
export type ErrorCodeName = keyof typeof ErrorCode;

interface ErrorDefaults {
  readonly outcome: Outcome;
  readonly retryable: boolean;
}

const refused: ErrorDefaults = { outcome: 'not-applied', retryable: false };
const refusedForNow: ErrorDefaults = { outcome: 'not-applied', retryable: true };
const unsettled: ErrorDefaults = { outcome: 'unknown', retryable: true };
const unsettledForGood: ErrorDefaults = { outcome: 'unknown', retryable: false };

const defaults: Readonly<Record<ErrorCodeName, ErrorDefaults>> = {
  'bad-request': refused,
  'authentication-failed': refused,
  'not-permitted': refused,
  'unsupported-version': refused,
  'frame-too-large': refused,
  'tls-failed': refused,
  'key-empty': refused,
  'key-too-large': refused,
  'value-too-large': refused,
  'batch-too-large': refused,
  unavailable: refusedForNow,
  overloaded: refusedForNow,
  timeout: unsettled,
  'connection-lost': unsettled,
  'wrong-epoch': refusedForNow,
  'not-founded': refusedForNow,
  'shutting-down': refusedForNow,
  'storage-full': refusedForNow,
  'memory-full': refusedForNow,
  'clock-ahead': refusedForNow,
  'not-replica': refusedForNow,
  'storage-failed': unsettled,
  'counter-overflow': refused,
  'no-number': refused,
  'serial-key': refused,
  'not-supported': refused,
  'operation-forgotten': unsettledForGood,
  'wrong-cluster': refused,
  'duplicate-node': refused,
  'same-node': refused,
  'client-closed': unsettledForGood,
  aborted: unsettledForGood,
  'queue-full': refusedForNow,
};

/** The outcome and retryability of an error that does not state its own. */
export function errorDefaults(code: ErrorCodeName): { readonly outcome: Outcome; readonly retryable: boolean } {
  return defaults[code];
}

const names: ReadonlyMap<number, ErrorCodeName> = new Map(
  (Object.keys(ErrorCode) as ErrorCodeName[]).map((name) => [ErrorCode[name], name]),
);

/** The name of a numeric error code; undefined for an unknown code, such as one that a later version added. */
export function errorCodeName(code: number): ErrorCodeName | undefined {
  return names.get(code);
}
