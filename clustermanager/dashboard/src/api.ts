const TOKEN = 'memdb-token';
const ROLE = 'memdb-role';

/** A failed request. Its message is meant for the user. */
export class ApiFailure extends Error {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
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
}

export function storedLogin(): Login | undefined {
  const token = storedToken();
  return token === undefined ? undefined : { token, role: sessionStorage.getItem(ROLE) ?? 'admin' };
}

export function storeLogin(login: Login | undefined): void {
  if (login === undefined) sessionStorage.removeItem(TOKEN);
  else {
    sessionStorage.setItem(TOKEN, login.token);
    sessionStorage.setItem(ROLE, login.role);
  }
}

/** Calls the REST API. Throws ApiFailure; status 0 when the manager cannot be reached. */
export async function call<Answer>(method: string, path: string, body?: object): Promise<Answer> {
  const token = storedToken();
  const headers: Record<string, string> = {};
  if (token !== undefined) headers.Authorization = `Bearer ${token}`;
  if (body !== undefined) headers['Content-Type'] = 'application/json';
  // If a browser or proxy sends the request twice, it is still applied only once.
  if (method !== 'GET') headers['Idempotency-Key'] = crypto.getRandomValues(new Uint32Array(4)).join('-');
  let response: Response;
  try {
    const init = body === undefined ? { method, headers } : { method, headers, body: JSON.stringify(body) };
    // The URL is relative, since a proxy may serve the page below a path of its own.
    response = await fetch(`api/v1${path}`, init);
  } catch {
    throw new ApiFailure(0, 'The manager does not answer.');
  }
  const answer = await response.json();
  if (response.ok) return answer as Answer;
  throw new ApiFailure(response.status, String(answer.detail));
}

/** The path of a key in the API. */
export function keyPath(name: string, isBase64url: boolean, action = ''): string {
  return namePath('/keys', name, isBase64url, action);
}

export function prefixPath(prefix: string, isBase64url: boolean): string {
  return namePath('/prefixes', prefix, isBase64url, '');
}

/** The names `.` and `..` go in base64url like binary ones, since URLs resolve them. */
function namePath(folder: string, name: string, isBase64url: boolean, action: string): string {
  const isDots = !isBase64url && (name === '.' || name === '..');
  const path = `${folder}/${encodeURIComponent(isDots ? base64urlOf(btoa(name)) : name)}${action}`;
  return isBase64url || isDots ? `${path}?encoding=base64url` : path;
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
