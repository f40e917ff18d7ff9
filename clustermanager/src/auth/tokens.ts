import { createHash, createHmac, timingSafeEqual } from 'node:crypto';
import type { ClientKey, ManagerAccess } from '../options.js';
import { FIXED_TOKEN_NAME } from '../options.js';

/** The role of a bearer token: `admin` opens all routes, `client` the data routes, `viewer` the state of the cluster. */
export type TokenRole = 'admin' | 'client' | 'viewer';

/** What a login gives. The token of an `application` is one of the role `client` that also opens that application's page. */
export type LoginRole = TokenRole | 'application';

/** The person or program that a bearer token stands for. */
export interface Principal {
  readonly role: TokenRole;
  /** The id of the access key used to log in, or `configured-token` for the static token from the settings. */
  readonly name: string;
  /** The client key whose rights the token carries; undefined for other roles and for a static token. */
  readonly clientKeyId?: string;
  /** Set for the key of an application, and the same for all its secrets. */
  readonly owner?: string;
  /** The application whose part of the admin API the token opens. */
  readonly application?: string;
  /** Names the login that has issued the token, and does not reveal the token; undefined for a static token. */
  readonly sessionId?: string;
  /** When the token expires, in Unix milliseconds; undefined for the static token from the settings. */
  readonly expiresAtMs: number | undefined;
}

/** The access keys and the static bearer token that the manager accepts for one role. */
export interface TokenSource {
  readonly role: TokenRole;
  readonly keys: readonly ClientKey[];
  /** A static bearer token from the settings, which is always accepted; undefined if there is none. */
  readonly configured: string | undefined;
}

export function tokenSourcesOf({
  adminKeys,
  clientKeys,
  viewerKeys = [],
  token,
  dataToken,
}: ManagerAccess): readonly TokenSource[] {
  return [
    { role: 'admin', keys: adminKeys, configured: token },
    { role: 'client', keys: clientKeys, configured: dataToken },
    { role: 'viewer', keys: viewerKeys, configured: undefined },
  ];
}

const LOGIN_ROLES: readonly LoginRole[] = ['admin', 'client', 'viewer', 'application'];
const VERIFIED_TOKEN_CACHE_MAX = 4096;
const TOKEN_PREFIX = 'mdb1';
/** HMAC label for deriving the token signing key from an access key, so that the access key never signs directly. */
const KEY_DERIVATION_LABEL = 'memdb manager bearer token v1';

/**
 * Self-contained bearer tokens: each holds its name, role and expiry, signed with a secret derived from the key that
 * logged in. So a restarted or second manager accepts the same tokens, and removing a key revokes its tokens.
 */
export class Tokens {
  #sources: readonly TokenSource[] = [];
  #signers: ReadonlyMap<string, Buffer> = new Map();
  #configured: readonly { readonly role: TokenRole; readonly digest: Buffer }[] = [];
  /** A cache of verified tokens, since programs send the same one with each request. */
  readonly #known: Map<string, Principal> = new Map();

  constructor(sources: readonly TokenSource[]) {
    this.replace(sources);
  }

  /** The access keys that may log in with the given role. */
  keys(role: LoginRole): readonly ClientKey[] {
    if (role === 'application') return this.keys('client').filter(({ application }) => application !== undefined);
    return this.#sources.find((source) => source.role === role)?.keys ?? [];
  }

  /** Replaces the accepted credentials, which revokes the tokens of removed keys. */
  replace(sources: readonly TokenSource[]): void {
    this.#sources = sources;
    this.#known.clear();
    this.#signers = new Map(
      sources.flatMap(({ role, keys }) =>
        keys.map(({ id, secret }) => [
          signerName(role, id),
          createHmac('sha256', secret).update(KEY_DERIVATION_LABEL).digest(),
        ]),
      ),
    );
    this.#configured = sources.flatMap(({ role, configured }) =>
      configured === undefined ? [] : [{ role, digest: digest(configured) }],
    );
  }

  /** `nonce` is random, in hexadecimal digits. */
  issue(role: LoginRole, keyId: string, expiresAtMs: number, nonce: string): string {
    const signer = this.#signers.get(signerName(role, keyId));
    if (signer === undefined) throw new Error(`there is no ${role} key ${keyId}`);
    // Random decimals keep two logins of one millisecond apart. Managers of 0.9.0 would refuse a further claim.
    const expiry = `${Math.floor(expiresAtMs)}.0${BigInt(`0x${nonce}`)}`;
    const body = Buffer.from(`[${JSON.stringify(keyId)},${expiry},"${role}"]`).toString('base64url');
    return `${TOKEN_PREFIX}.${body}.${sign(signer, body)}`;
  }

  /** Returns whom a bearer token stands for; undefined if the token is missing, forged, damaged or expired. */
  verify(token: string | undefined, nowMs: number): Principal | undefined {
    if (token === undefined) return undefined;
    const known = this.#known.get(token);
    const principal = known ?? this.#verifySignature(token);
    if (principal === undefined || (principal.expiresAtMs ?? Number.POSITIVE_INFINITY) <= nowMs) return undefined;
    if (known !== undefined) return known;
    if (this.#known.size >= VERIFIED_TOKEN_CACHE_MAX) this.#known.clear();
    this.#known.set(token, principal);
    return principal;
  }

  /** Returns whom a token stands for if it is a configured one or correctly signed. Does not check its expiry. */
  #verifySignature(token: string): Principal | undefined {
    const given = digest(token);
    const configured = this.#configured.find((one) => timingSafeEqual(given, one.digest));
    if (configured !== undefined) return { role: configured.role, name: FIXED_TOKEN_NAME, expiresAtMs: undefined };
    const [prefix, body, signature, ...rest] = token.split('.');
    if (prefix !== TOKEN_PREFIX || body === undefined || signature === undefined || rest.length > 0) return undefined;
    const claims = parseClaims(body);
    const signer = claims && this.#signers.get(signerName(claims.role, claims.name));
    if (claims === undefined || signer === undefined) return undefined;
    if (!timingSafeEqual(digest(signature), digest(sign(signer, body)))) return undefined;
    const { name, role, expiresAtMs } = claims;
    const key = this.keys(role).find(({ id }) => id === name);
    if (key === undefined) return undefined;
    const session = { name, expiresAtMs, sessionId: createHash('sha256').update(token).digest('base64url') };
    if (role === 'admin' || role === 'viewer') return { ...session, role };
    return {
      ...{ ...session, role: 'client', clientKeyId: name },
      ...(key.owner !== undefined && { owner: key.owner }),
      ...(role === 'application' && { application: key.application as string }),
    };
  }
}

/** Whether a token says that it is of an application's session. That may be a lie. */
export function claimsApplication(token = ''): boolean {
  return parseClaims(token.split('.')[1] ?? '')?.role === 'application';
}

/** The map key for a signing secret. It includes the role, because access keys of different roles may share an id. */
function signerName(role: LoginRole, keyId: string): string {
  return `${role === 'application' ? 'client' : role} ${keyId}`;
}

function sign(key: Buffer, body: string): string {
  return createHmac('sha256', key).update(`${TOKEN_PREFIX}.${body}`).digest('base64url');
}

/** Hashes a text to a fixed length, so that texts can be compared in constant time. */
function digest(text: string): Buffer {
  return createHmac('sha256', KEY_DERIVATION_LABEL).update(text).digest();
}

interface Claims {
  readonly name: string;
  readonly expiresAtMs: number;
  readonly role: LoginRole;
}

function parseClaims(body: string): Claims | undefined {
  try {
    const claims: unknown = JSON.parse(Buffer.from(body, 'base64url').toString());
    if (!Array.isArray(claims)) return undefined;
    const [name, expiresAtMs, claimed] = claims as unknown[];
    const role = LOGIN_ROLES.find((one) => one === claimed);
    const isWellFormed = typeof name === 'string' && typeof expiresAtMs === 'number' && role !== undefined;
    return isWellFormed ? { name, role, expiresAtMs: Math.floor(expiresAtMs) } : undefined;
  } catch {
    return undefined;
  }
}

/** A subprotocol with this prefix carries a token, since browsers cannot set headers on a WebSocket. */
const PROTOCOL_PREFIX = 'token.';

/** The token in `Authorization: Bearer TOKEN`, if any. It may be any text, since operators can configure their own. */
export function bearerToken(authorization: string | undefined): string | undefined {
  const token = /^bearer +(.+)$/i.exec(authorization ?? '')?.[1];
  // Node.js reads headers as Latin-1; programs send UTF-8.
  return token === undefined ? undefined : Buffer.from(token, 'latin1').toString();
}

/**
 * The candidate tokens in a WebSocket's subprotocols. Each is tried as written, and then decoded from base64url, which
 * is needed for tokens with characters that a subprotocol cannot contain, such as `=` and `/`.
 */
export function protocolTokens(protocols: string | undefined): readonly string[] {
  const names = (protocols ?? '').split(',').map((name) => name.trim());
  const offered = names.filter((name) => name.startsWith(PROTOCOL_PREFIX));
  return offered.flatMap((name) => {
    const written = name.slice(PROTOCOL_PREFIX.length);
    return [written, Buffer.from(written, 'base64url').toString()];
  });
}
