import dns, { type LookupAddress } from 'node:dns';
import { readFileSync } from 'node:fs';
import type { LookupFunction } from 'node:net';
import { hostname } from 'node:os';
import { addressesInHosts, namesToAsk, type ReadText, usesOnlyHostsAndDns } from './name-sources.js';
import { REAL_TIME } from './real-time.js';

/** After a failure, a name gets the same error for this time, which doubles with each further one. */
const BACKOFF_FIRST_MS = 100;
const BACKOFF_MAX_MS = 3200;
/** A name that nobody has asked for in this time begins anew. */
const FORGET_MS = 60_000;
/** DNS is asked directly too if the C library has not answered in this time. */
const SYSTEM_PATIENCE_MS = 250;
/** Some networks drop the questions for IPv6 addresses, so the second family gets only this time after the first. */
const OTHER_FAMILY_MS = 250;
/** The timeout doubles with each try. */
const DNS_TRIES = { timeout: 1000, tries: 3 };
const NO_SUCH_NAME: readonly unknown[] = [dns.NOTFOUND, dns.NODATA, dns.BADNAME];
const NO_SERVER: readonly unknown[] = [dns.TIMEOUT, dns.CONNREFUSED];

/** What a `NameLookup` needs of its machine. */
export interface NameSystem {
  readonly read: ReadText;
  /** False if the C library follows rules that `/etc/nsswitch.conf` and `/etc/resolv.conf` do not show. */
  readonly followsFiles: boolean;
  readonly hostName: () => string;
  readonly monotonicMs: () => number;
  readonly newResolver: () => Pick<dns.promises.Resolver, 'resolve4' | 'resolve6' | 'cancel'>;
  readonly getaddrinfo: (name: string) => Promise<LookupAddress[]>;
}

interface Attempt {
  readonly answer: Promise<LookupAddress[]>;
  /** Infinite while it runs. */
  repeatAtMs: number;
  readonly backoffMs: number;
}

/**
 * Resolves host names so that one which fails delays no other (docs/reference/nodes.md#host-names).
 * `dns.lookup` cannot: it runs `getaddrinfo` two at a time, without a way to cancel, in the threads that also sync files.
 */
export class NameLookup {
  readonly #system: NameSystem;
  /** The attempts that run or have failed, by name. An address is never kept, since a pod's changes. */
  readonly #attempts: Map<string, Attempt> = new Map();
  /** Settles when the last call of the C library has ended. */
  #systemIsFree: Promise<unknown> = Promise.resolve();

  constructor(system: NameSystem) {
    this.#system = system;
  }

  /** At least one address. Rejects with the code `ENOTFOUND` or `EAI_AGAIN`, as `dns.lookup` does. */
  addressesOf(name: string): Promise<LookupAddress[]> {
    const nowMs = this.#system.monotonicMs();
    for (const [other, { repeatAtMs }] of this.#attempts)
      if (nowMs > repeatAtMs + FORGET_MS) this.#attempts.delete(other);
    const last = this.#attempts.get(name);
    if (last !== undefined && nowMs < last.repeatAtMs) return last.answer;
    const attempt: Attempt = {
      answer: this.#resolve(name),
      repeatAtMs: Number.POSITIVE_INFINITY,
      backoffMs: last === undefined ? BACKOFF_FIRST_MS : Math.min(2 * last.backoffMs, BACKOFF_MAX_MS),
    };
    this.#attempts.set(name, attempt);
    attempt.answer.then(
      () => this.#attempts.delete(name),
      () => {
        attempt.repeatAtMs = this.#system.monotonicMs() + attempt.backoffMs;
      },
    );
    return attempt.answer;
  }

  #resolve(name: string): Promise<LookupAddress[]> {
    const { read, followsFiles, getaddrinfo } = this.#system;
    // The C library reads digits and dots, such as 127.1, as an address.
    if (followsFiles && usesOnlyHostsAndDns(read) && !/^[\d.]+$/.test(name)) return this.#askHostsAndDns(name);
    // Only the C library knows the other sources. It gets one thread, and a name that waits for it also asks DNS.
    return new Promise((resolve, reject) => {
      let isAnswered = false;
      const onAnswer = (addresses: LookupAddress[]): void => {
        isAnswered = true;
        resolve(addresses);
      };
      const askDns = (): void => void this.#askHostsAndDns(name).then(onAnswer, () => {});
      const patience = REAL_TIME.setTimeout(askDns, SYSTEM_PATIENCE_MS);
      this.#systemIsFree = this.#systemIsFree
        .then(() => (isAnswered ? undefined : getaddrinfo(name).then(resolve)))
        .catch(reject)
        .finally(() => REAL_TIME.clearTimeout(patience));
    });
  }

  async #askHostsAndDns(name: string): Promise<LookupAddress[]> {
    const { read, hostName, newResolver } = this.#system;
    const listed = addressesInHosts(name, read);
    if (listed.length > 0) return ipv6First(listed);
    const resolver = newResolver();
    let code = 'ENOTFOUND';
    for (const full of namesToAsk(name, read, hostName())) {
      const { found, codes } = await askBothFamilies(resolver, full);
      if (found.length > 0) return ipv6First(found);
      if (!codes.every((one) => NO_SUCH_NAME.includes(one))) code = 'EAI_AGAIN';
      if (codes.length > 0 && codes.every((one) => NO_SERVER.includes(one))) break;
    }
    throw Object.assign(new Error(`getaddrinfo ${code} ${name}`), { code, syscall: 'getaddrinfo', hostname: name });
  }
}

/** The addresses of a name, and the error code of each question that has failed. */
async function askBothFamilies(
  resolver: ReturnType<NameSystem['newResolver']>,
  name: string,
): Promise<{ found: LookupAddress[]; codes: unknown[] }> {
  const [found, codes] = [[] as LookupAddress[], [] as unknown[]];
  let timer: NodeJS.Timeout | undefined;
  const limitOther = (): void => {
    timer ??= REAL_TIME.setTimeout(() => resolver.cancel(), OTHER_FAMILY_MS);
  };
  const ask = async (family: 4 | 6): Promise<void> => {
    try {
      for (const address of await resolver[`resolve${family}`](name)) found.push({ address, family });
      if (found.length > 0) limitOther();
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code !== dns.CANCELLED) codes.push(code);
      // Some servers deny a name that only lacks an IPv6 address, so that answer ends nothing.
      if (code === dns.NOTFOUND && family === 4) limitOther();
    }
  };
  await Promise.all([ask(4), ask(6)]);
  REAL_TIME.clearTimeout(timer);
  return { found, codes };
}

/** As in the C library. Without a route IPv6 fails at once, and Node.js gives only the last address unlimited time. */
function ipv6First(addresses: LookupAddress[]): LookupAddress[] {
  return addresses.sort((one, other) => other.family - one.family);
}

/** Bun and Deno resolve names in their own ways, and Deno would ask for permission to read files and variables. */
const IS_NODE = !('bun' in process.versions || 'deno' in process.versions);

/** The look-ups of this process, which all its clients and nodes share. */
export const NAMES: NameLookup = new NameLookup({
  read(path) {
    try {
      return readFileSync(path, 'latin1');
    } catch {
      return undefined;
    }
  },
  followsFiles:
    IS_NODE &&
    process.platform === 'linux' &&
    !['LOCALDOMAIN', 'RES_OPTIONS', 'HOSTALIASES'].some((name) => name in process.env),
  hostName: hostname,
  monotonicMs: REAL_TIME.monotonicMs,
  newResolver: () => new dns.promises.Resolver(DNS_TRIES),
  getaddrinfo: (name) =>
    dns.promises.lookup(name, { all: true, hints: process.platform === 'win32' ? 0 : dns.ADDRCONFIG }),
});

const lookUpShared: LookupFunction = (name, { all, family }, done) => {
  NAMES.addressesOf(name).then(
    (found) => {
      const [first] = [4, 6].flatMap((one) => found.filter((address) => address.family === (family || one)));
      if (all) done(null, found);
      else if (first !== undefined) done(null, first.address, first.family);
      else done(Object.assign(new Error(`getaddrinfo ENOTFOUND ${name}`), { code: 'ENOTFOUND' }), '');
    },
    (error: Error) => done(error, ''),
  );
};

/** The option `lookup` of a socket. */
export const lookup: LookupFunction | undefined = IS_NODE ? lookUpShared : undefined;
