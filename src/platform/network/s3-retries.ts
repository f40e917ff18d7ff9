/** What the errors of the library for S3 may have. */
export interface RequestError extends Error {
  readonly code?: string;
  readonly input?: string;
  /** Set by `httpsAgentFor`. */
  readonly isOfProxy?: boolean;
  readonly $metadata?: { readonly httpStatusCode?: number; readonly clockSkewCorrected?: boolean };
}

export interface S3RetriesOptions {
  readonly monotonicMs: () => number;
  readonly pause: (milliseconds: number) => Promise<void>;
  /** If set, it takes the place of the limits of time. */
  readonly attemptsMax: number | undefined;
  /** Called once for each outage that lasts. */
  readonly onOutage: (error: RequestError) => void;
}

/** A transfer cannot be resumed, so a request outlasts a restart of the store. */
const PATIENCE_MS = 120_000;
/** A store that has never answered more likely has a wrong address. */
const FIRST_CONTACT_PATIENCE_MS = 25_000;
const [PAUSE_MS_MIN, PAUSE_MS_MAX] = [100, 3000];
const OUTAGE_MS = 1000;

/** 409 answers a conditional write that meets another. */
const TRANSIENT_STATUSES = [408, 409, 429];
const TRANSIENT_NAMES = ['TimeoutError', 'RequestTimeout', 'SlowDown', 'Throttling', 'IDPCommunicationError'];
const NETWORK_CODES = /^(ECONN|EHOST|ENET|EPIPE|ETIMEDOUT|ENOTFOUND|EAI_AGAIN|ERR_STREAM_PREMATURE_CLOSE)/;

/** Repeats the requests to one store after a timeout, a lost connection, throttling or a failure of the server. */
export class S3Retries {
  readonly #options: S3RetriesOptions;
  #state: 'unheard' | 'heard' | 'given-up' = 'unheard';
  #isOutageReported = false;

  constructor(options: S3RetriesOptions) {
    this.#options = options;
  }

  async run<Result>(request: () => Promise<Result>): Promise<Result> {
    const { monotonicMs, pause, onOutage } = this.#options;
    let failedAtMs: number | undefined;
    for (let attempts = 1; ; attempts++) {
      try {
        const result = await request();
        this.#state = 'heard';
        if (attempts > 1) this.#isOutageReported = false;
        return result;
      } catch (thrown) {
        const error = thrown as RequestError;
        if (this.#state === 'unheard' && error.$metadata?.httpStatusCode !== undefined) this.#state = 'heard';
        if (!isTransient(error)) throw error;
        failedAtMs ??= monotonicMs();
        const failingMs = monotonicMs() - failedAtMs;
        if (!this.#mayRepeat(attempts, failingMs)) {
          this.#state = 'given-up';
          throw error;
        }
        if (failingMs >= OUTAGE_MS && !this.#isOutageReported) {
          this.#isOutageReported = true;
          onOutage(error);
        }
        await pause(Math.min(PAUSE_MS_MAX, PAUSE_MS_MIN * 2 ** (attempts - 1)));
      }
    }
  }

  /** Once a request has been given up, those that clean up after it do not wait again. */
  #mayRepeat(attempts: number, failingMs: number): boolean {
    const { attemptsMax } = this.#options;
    if (this.#state === 'given-up') return false;
    if (attemptsMax !== undefined) return attempts < attemptsMax;
    return failingMs < (this.#state === 'heard' ? PATIENCE_MS : FIRST_CONTACT_PATIENCE_MS);
  }
}

function isTransient({ name, code = '', $metadata }: RequestError): boolean {
  const { httpStatusCode: status = 0, clockSkewCorrected = false } = $metadata ?? {};
  if (TRANSIENT_NAMES.includes(name) || NETWORK_CODES.test(code) || clockSkewCorrected) return true;
  // A store that lacks a feature (501) or space (507) will not get it by itself.
  return TRANSIENT_STATUSES.includes(status) || (status >= 500 && status !== 501 && status !== 507);
}
