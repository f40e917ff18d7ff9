import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Pair } from './tls-pair.js';

const NEW_KEY = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes'];

export interface CertificateOptions {
  /** The host that the certificate is valid for. Default: 127.0.0.1. */
  readonly subjectAltName?: string;
  /** Further X.509 extensions, one a line. */
  readonly extensions?: string;
  /** Validity; 0: already expired when it is read. Default: 2. */
  readonly days?: number;
}

/** A certificate authority for tests, made with OpenSSL. */
export class TlsAuthority {
  /** The CA certificate, in PEM. */
  readonly cert: string;
  readonly #key: string;

  private constructor({ cert, key }: Pair) {
    this.cert = cert;
    this.#key = key;
  }

  /** Undefined where there is no openssl. */
  static async make(name: string): Promise<TlsAuthority | undefined> {
    try {
      const files = await withFiles({}, async (at) => {
        const output = ['-keyout', at('key'), '-out', at('cert'), '-days', '2', '-subj', `/CN=${name}`];
        await openssl(['req', '-x509', ...NEW_KEY, ...output]);
        return { key: await readFile(at('key'), 'utf8'), cert: await readFile(at('cert'), 'utf8') };
      });
      return new TlsAuthority(files);
    } catch (error) {
      if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return undefined;
      throw error;
    }
  }

  /** An authority whose certificate this one has signed. */
  async intermediate(name: string, days = 2): Promise<TlsAuthority> {
    return new TlsAuthority(await this.issue(name, { days, extensions: 'basicConstraints=CA:TRUE' }));
  }

  /** A certificate called `name`, with its key. */
  async issue(
    name: string,
    { subjectAltName = 'IP:127.0.0.1', days = 2, extensions = '' }: CertificateOptions = {},
  ): Promise<Pair> {
    const files = { ca: this.cert, 'ca.key': this.#key, names: `subjectAltName=${subjectAltName}\n${extensions}` };
    return await withFiles(files, async (at) => {
      await openssl(['req', ...NEW_KEY, '-keyout', at('key'), '-out', at('request'), '-subj', `/CN=${name}`]);
      const signer = ['-CA', at('ca'), '-CAkey', at('ca.key'), '-set_serial', String(Date.now())];
      const output = ['-extfile', at('names'), '-days', String(days), '-out', at('cert')];
      await openssl(['x509', '-req', '-in', at('request'), ...signer, ...output]);
      return { key: await readFile(at('key'), 'utf8'), cert: await readFile(at('cert'), 'utf8') };
    });
  }
}

async function openssl(words: readonly string[]): Promise<void> {
  await promisify(execFile)('openssl', words);
}

/** Runs `work` in a directory that holds `files`, and removes it. */
async function withFiles<T>(
  files: Readonly<Record<string, string>>,
  work: (at: (name: string) => string) => Promise<T>,
): Promise<T> {
  const directory = await mkdtemp(join(tmpdir(), 'memdb-tls-'));
  const at = (name: string): string => join(directory, name);
  try {
    for (const [name, text] of Object.entries(files)) await writeFile(at(name), text, { mode: 0o600 });
    return await work(at);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
