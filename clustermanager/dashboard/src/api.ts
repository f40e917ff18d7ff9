const TOKEN = 'memdb-token';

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

export function storeToken(token: string | undefined): void {
  if (token === undefined) sessionStorage.removeItem(TOKEN);
  else sessionStorage.setItem(TOKEN, token);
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

/** The path of a key in the API. The keys `.` and `..` go in base64url like binary ones, since URLs resolve them. */
export function keyPath(name: string, isBase64url: boolean, action = ''): string {
  const isDots = !isBase64url && (name === '.' || name === '..');
  const path = `/keys/${encodeURIComponent(isDots ? btoa(name).replaceAll('=', '') : name)}${action}`;
  return isBase64url || isDots ? `${path}?encoding=base64url` : path;
}
