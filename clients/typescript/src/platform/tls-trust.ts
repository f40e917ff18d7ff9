import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import { isNativeError } from 'node:util/types';
import { MemDbError } from '@memdb/protocol';
import type { TlsOptions } from '../options.js';
import { refusedByPlatformError } from '../request/failures.js';

/** The certificate authorities that the client's TLS connections trust. */
export class TlsTrust {
  readonly #options: TlsOptions;
  #fileText = '';
  #context: SecureContext;

  /** Loads the trusted certificates. Throws MemDbError `bad-request` if `caFile` is unreadable or has none. */
  constructor(options: TlsOptions) {
    const { ca, caFile } = options;
    this.#options = options;
    if (caFile === undefined) this.#context = this.#createContextTrusting(ca);
    else {
      if (ca !== undefined) throw new MemDbError('bad-request', 'tls has both ca and caFile: leave out one of them.');
      this.#fileText = readCaFile(caFile);
      this.#context = this.#createContextTrusting(this.#fileText);
    }
  }

  /** The TLS context for a new connection. Rereads `caFile`; if that fails, its last good content stays trusted. */
  context(): SecureContext {
    const { caFile } = this.#options;
    if (caFile === undefined) return this.#context;
    try {
      const text = readCaFile(caFile);
      if (text !== this.#fileText) this.#context = this.#createContextTrusting(text);
      this.#fileText = text;
    } catch (error) {
      if (!(error instanceof MemDbError)) throw error;
    }
    return this.#context;
  }

  #createContextTrusting(ca: TlsOptions['ca']): SecureContext {
    try {
      return createSecureContext({ ...this.#options, ca } as SecureContextOptions);
    } catch (error) {
      throw refusedByPlatformError(error);
    }
  }
}

function readCaFile(path: string): string {
  try {
    const text = readFileSync(path, 'utf8');
    // Throws if there is no certificate, since an empty list would trust no node at all.
    new X509Certificate(text);
    return text;
  } catch (error) {
    const why = isNativeError(error) && 'syscall' in error ? error.message : 'it holds no certificate in PEM';
    throw new MemDbError('bad-request', `The file of trusted authorities, ${path}, cannot be used: ${why}.`, {
      cause: error,
    });
  }
}
