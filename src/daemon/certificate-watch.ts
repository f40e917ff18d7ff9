import { ConfigError } from '../config/config-error.js';
import { watchForChange } from '../platform/disk/file-watch.js';
import { objectionToRenewal } from '../platform/network/certificate-checks.js';
import type { TlsCredentials } from '../platform/network/tls-credentials.js';
import { SystemTimers } from '../platform/process/system-time.js';
import type { Telemetry } from '../ports/telemetry.js';
import type { Timer } from '../ports/timers.js';
import type { CliIo } from '../terminal/cli-io.js';
import { loadTls, type TlsFiles } from './tls-files.js';

/** Certificate and key are renewed one after the other, so they are read only after this long without a change. */
const RELOAD_DEBOUNCE_MS = 1500;
/** Refused files are tried again, since a certificate from a clock that is ahead becomes valid without a change. */
const RETRY_MS = 5000;

/** Reloads the TLS files for new connections whenever they change. Unusable files are logged and change nothing. */
export class CertificateWatch {
  /** Why the files are not in use; undefined while they are. */
  refusal: string | undefined;
  readonly #credentials: TlsCredentials;
  readonly #files: TlsFiles;
  readonly #io: CliIo;
  readonly #telemetry: Telemetry;
  readonly #timers: SystemTimers = new SystemTimers();
  readonly #unwatch: readonly (() => void)[];
  #timer: Timer | undefined;

  constructor(credentials: TlsCredentials, files: TlsFiles, io: CliIo, telemetry: Telemetry) {
    this.#credentials = credentials;
    this.#files = files;
    this.#io = io;
    this.#telemetry = telemetry;
    this.#unwatch = [files.certFile, files.keyFile, files.caFile]
      .filter((path) => path !== undefined)
      .map((path) => watchForChange(path, () => this.#reloadAfter(RELOAD_DEBOUNCE_MS)));
  }

  stop(): void {
    for (const unwatch of this.#unwatch) unwatch();
    if (this.#timer !== undefined) this.#timers.stop(this.#timer);
  }

  #reloadAfter(delayMs: number, loggedRefusal?: string): void {
    if (this.#timer !== undefined) this.#timers.stop(this.#timer);
    this.#timer = this.#timers.start(delayMs, () => {
      this.#timer = undefined;
      void this.#reload(loggedRefusal);
    });
  }

  async #reload(loggedRefusal: string | undefined): Promise<void> {
    const { certFile: file, hosts } = this.#files;
    try {
      const next = loadTls(this.#files, this.#io);
      const objection = await objectionToRenewal(this.#credentials, next, hosts, this.#io.nowMs());
      if (objection !== undefined) throw new ConfigError([{ source: file, key: undefined, message: objection }]);
      this.#credentials.replaceWith(next);
      this.refusal = undefined;
      this.#telemetry.log('info', 'certificate-reloaded', { file, validUntil: new Date(next.expiresMs).toISOString() });
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      this.refusal = `the certificate in use stays, the new files cannot be used: ${error.message}`;
      if (this.refusal !== loggedRefusal) this.#telemetry.log('error', 'certificate-kept', { message: this.refusal });
      if (this.#timer === undefined) this.#reloadAfter(RETRY_MS, this.refusal);
    }
  }
}
