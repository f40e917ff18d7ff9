const TOKEN = 'memdb-token';
const ROLE = 'memdb-role';
const APPLICATION = 'memdb-application';
/** The manager answers every request within this time. */
const TIMEOUT_MS = 60_000;

/** A failed request. Its message is meant for the user. Its status is 0 if no answer has come from the manager. */
export class ApiFailure extends Error {
  readonly status: number;
  readonly outcome: 'not-applied' | 'unknown';

  constructor(status: number, message: string, outcome: ApiFailure['outcome']) {
    super(message);
    this.status = status;
    this.outcome = outcome;
  }
}

/** For an answer which says that the request has changed nothing. */
export function notApplied(message: string): ApiFailure {
  return new ApiFailure(409, message, 'not-applied');
}

export function randomId(): string {
  return crypto.getRandomValues(new Uint32Array(4)).join('-');
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** The token is stored per tab, and is gone when the tab closes. */
export function storedToken(): string | undefined {
  return sessionStorage.getItem(TOKEN) ?? undefined;
}

/** The answer to a login. */
export interface Login {
  readonly token: string;
  readonly role: string;
  /** Set for the session of an application. */
  readonly application?: string | undefined;
}

export function storedLogin(): Login | undefined {
  const token = storedToken();
  const application = sessionStorage.getItem(APPLICATION) || undefined;
  return token === undefined ? undefined : { token, role: sessionStorage.getItem(ROLE) ?? 'admin', application };
}

export function storeLogin(login: Login | undefined): void {
  if (login === undefined) sessionStorage.removeItem(TOKEN);
  else {
    sessionStorage.setItem(TOKEN, login.token);
    sessionStorage.setItem(ROLE, login.role);
    sessionStorage.setItem(APPLICATION, login.application ?? '');
  }
}

/** The window gets this event when a manager has refused the stored token. */
export const SESSION_ENDED = 'memdb-session-ended';

export function noteRefusedToken(token: string | undefined): void {
  if (token !== undefined && token === storedToken()) dispatchEvent(new Event(SESSION_ENDED));
}

/** Calls the REST API. Throws ApiFailure. A request that is sent twice with one idempotency key is applied once. */
export function call<Answer>(method: string, path: string, body?: object, idempotencyKey?: string): Promise<Answer> {
  return send(method, path, { body, idempotencyKey });
}

export interface SendOptions {
  readonly body?: object | undefined;
  readonly idempotencyKey?: string | undefined;
  readonly timeoutMs?: number | undefined;
  /** Default: the stored one. */
  readonly token?: string;
  /** Whether the request goes on when its tab is closed. */
  readonly keepalive?: boolean;
}

/** Like `call`, with all options. */
export async function send<Answer>(method: string, path: string, options: SendOptions): Promise<Answer> {
  const { body, idempotencyKey, timeoutMs = TIMEOUT_MS, token = storedToken(), keepalive = false } = options;
  const headers: Record<string, string> = {};
  if (token !== undefined) headers.Authorization = `Bearer ${token}`;
  if (body !== undefined) headers['Content-Type'] = 'application/json';
  if (method !== 'GET') headers['Idempotency-Key'] = idempotencyKey ?? randomId();
  const init = { method, headers, keepalive, body: body === undefined ? null : JSON.stringify(body) };
  // The URL is relative, since a proxy may serve the page below a path of its own.
  const response = await fetch(`api/v1${path}`, { ...init, signal: AbortSignal.timeout(timeoutMs) }).catch(() => {
    throw new ApiFailure(0, 'The manager does not answer.', 'unknown');
  });
  const { ok, status } = response;
  if (status === 204) return undefined as Answer;
  const answer = await response.json().catch(() => undefined);
  if (ok && answer !== undefined) return answer as Answer;
  if (typeof answer?.code !== 'string' || typeof answer.detail !== 'string') {
    const proxy = ok ? '' : ` A proxy in front of it reports the HTTP status ${status}.`;
    throw new ApiFailure(0, `The manager does not answer.${proxy}`, 'unknown');
  }
  if (answer.code === 'not-authenticated') noteRefusedToken(token);
  throw new ApiFailure(status, answer.detail, answer.outcome);
}

export type QueryOptions = Readonly<Record<string, string | number | null | undefined>>;

/** Appends the options that have a value to a path, which may have some already. */
export function withQuery(path: string, options: QueryOptions): string {
  const given = Object.entries(options).flatMap(([name, value]) =>
    value == null ? [] : [`${name}=${encodeURIComponent(value)}`],
  );
  return given.length === 0 ? path : `${path}${path.includes('?') ? '&' : '?'}${given.join('&')}`;
}

export function base64urlOf(base64: string): string {
  return base64.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}
