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
  'wrong-type': 34,
  'serial-key': 40,
  'not-supported': 41,
  'operation-forgotten': 42,
  'snapshot-lost': 43,
  'wrong-cluster': 50,
  'duplicate-node': 51,
  'same-node': 52,
  'client-closed': 60,
  aborted: 61,
  'queue-full': 62,
  'out-of-bounds': 63,
  duplicate: 64,
  'index-building': 65,
  'lease-lost': 66,
  'too-late': 67,
} as const;
export type ErrorCodeName = keyof typeof ErrorCode;

interface ErrorDefaults {
  readonly outcome: Outcome;
  readonly retryable: boolean;
}

const NOT_APPLIED_PERMANENT: ErrorDefaults = { outcome: 'not-applied', retryable: false };
const NOT_APPLIED_RETRYABLE: ErrorDefaults = { outcome: 'not-applied', retryable: true };
const UNKNOWN_OUTCOME_RETRYABLE: ErrorDefaults = { outcome: 'unknown', retryable: true };
const UNKNOWN_OUTCOME_PERMANENT: ErrorDefaults = { outcome: 'unknown', retryable: false };

const DEFAULTS_BY_CODE: Readonly<Record<ErrorCodeName, ErrorDefaults>> = {
  'bad-request': NOT_APPLIED_PERMANENT,
  'authentication-failed': NOT_APPLIED_PERMANENT,
  'not-permitted': NOT_APPLIED_PERMANENT,
  'unsupported-version': NOT_APPLIED_PERMANENT,
  'frame-too-large': NOT_APPLIED_PERMANENT,
  'tls-failed': NOT_APPLIED_PERMANENT,
  'key-empty': NOT_APPLIED_PERMANENT,
  'key-too-large': NOT_APPLIED_PERMANENT,
  'value-too-large': NOT_APPLIED_PERMANENT,
  'batch-too-large': NOT_APPLIED_PERMANENT,
  unavailable: NOT_APPLIED_RETRYABLE,
  overloaded: NOT_APPLIED_RETRYABLE,
  timeout: UNKNOWN_OUTCOME_RETRYABLE,
  'connection-lost': UNKNOWN_OUTCOME_RETRYABLE,
  'wrong-epoch': NOT_APPLIED_RETRYABLE,
  'not-founded': NOT_APPLIED_RETRYABLE,
  'shutting-down': NOT_APPLIED_RETRYABLE,
  'storage-full': NOT_APPLIED_RETRYABLE,
  'memory-full': NOT_APPLIED_RETRYABLE,
  'clock-ahead': NOT_APPLIED_RETRYABLE,
  'not-replica': NOT_APPLIED_RETRYABLE,
  'storage-failed': UNKNOWN_OUTCOME_RETRYABLE,
  'counter-overflow': NOT_APPLIED_PERMANENT,
  'no-number': NOT_APPLIED_PERMANENT,
  'wrong-type': NOT_APPLIED_PERMANENT,
  'serial-key': NOT_APPLIED_PERMANENT,
  'not-supported': NOT_APPLIED_PERMANENT,
  'operation-forgotten': UNKNOWN_OUTCOME_PERMANENT,
  'snapshot-lost': NOT_APPLIED_PERMANENT,
  'wrong-cluster': NOT_APPLIED_PERMANENT,
  'duplicate-node': NOT_APPLIED_PERMANENT,
  'same-node': NOT_APPLIED_PERMANENT,
  'client-closed': UNKNOWN_OUTCOME_PERMANENT,
  aborted: UNKNOWN_OUTCOME_PERMANENT,
  'queue-full': NOT_APPLIED_RETRYABLE,
  'out-of-bounds': NOT_APPLIED_PERMANENT,
  duplicate: NOT_APPLIED_PERMANENT,
  'index-building': NOT_APPLIED_RETRYABLE,
  'lease-lost': NOT_APPLIED_PERMANENT,
  'too-late': NOT_APPLIED_PERMANENT,
};

/** The outcome and retryability of an error that does not state its own. */
export function errorDefaults(code: ErrorCodeName): { readonly outcome: Outcome; readonly retryable: boolean } {
  return DEFAULTS_BY_CODE[code];
}

const NAMES_BY_NUMBER: ReadonlyMap<number, ErrorCodeName> = new Map(
  (Object.keys(ErrorCode) as ErrorCodeName[]).map((name) => [ErrorCode[name], name]),
);

/** The name of a numeric error code; undefined for an unknown code, such as one that a later version added. */
export function errorCodeName(code: number): ErrorCodeName | undefined {
  return NAMES_BY_NUMBER.get(code);
}
