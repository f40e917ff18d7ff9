import { ConfigError } from '../config/config-error.js';
import { watchForChange } from '../platform/disk/file-watch.js';
import { TlsCredentials, type TlsPemContents, TlsTextError } from '../platform/network/tls-credentials.js';
import { SystemTimers } from '../platform/process/system-time.js';
import type { Telemetry } from '../ports/telemetry.js';
import type { Timer } from '../ports/timers.js';
import { CliError } from '../terminal/cli-error.js';
import type { CliIo } from '../terminal/cli-io.js';

/** Certificate and key are renewed one after the other, so they are read only after this long without a change. */
const RELOAD_DEBOUNCE_MS = 1500;

/** The paths of the PEM files, and the section of the configuration that names them. */
export interface TlsFiles {
  readonly section: 'tls' | 'manager';
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile?: string | undefined;
}

/** Reads and checks the files. Throws `ConfigError` that names the file and says what is wrong with it. */
export function loadTls(files: TlsFiles, io: CliIo): TlsCredentials {
  return withConfigError(files, () => new TlsCredentials(readPemFiles(files, io)));
}

/** Reloads the files for new connections whenever they change. Unusable files are logged and change nothing. */
export function reloadTlsOnFileChange(
  credentials: TlsCredentials,
  files: TlsFiles,
  io: CliIo,
  telemetry: Telemetry,
): void {
  const timers = new SystemTimers();
  let timer: Timer | undefined;
  const reload = (): void => {
    try {
      withConfigError(files, () => credentials.replace(readPemFiles(files, io)));
      telemetry.log('info', 'certificate-reloaded', {
        file: files.certFile,
        validUntil: new Date(credentials.expiresMs).toISOString(),
      });
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      telemetry.log('error', 'certificate-kept', {
        message: `the certificate in use stays, the new files cannot be used: ${error.message}`,
      });
    }
  };
  const settle = (): void => {
    if (timer !== undefined) timers.stop(timer);
    timer = timers.start(RELOAD_DEBOUNCE_MS, reload);
  };
  for (const path of [files.certFile, files.keyFile, files.caFile]) {
    if (path !== undefined) watchForChange(path, settle);
  }
}

function readPemFiles({ certFile, keyFile, caFile }: TlsFiles, io: CliIo): TlsPemContents {
  const read = (part: keyof TlsPemContents, path: string): string => {
    try {
      return Buffer.from(io.readFile(path)).toString();
    } catch (error) {
      if (error instanceof CliError) throw new TlsTextError(part, error.message, error);
      throw error;
    }
  };
  return {
    cert: read('cert', certFile),
    key: read('key', keyFile),
    ca: caFile === undefined ? undefined : read('ca', caFile),
  };
}

/** Runs `work`, and turns a `TlsTextError` into a `ConfigError` that names the file and the setting. */
function withConfigError<T>({ section, certFile, keyFile, caFile = '' }: TlsFiles, work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (!(error instanceof TlsTextError)) throw error;
    const { part, message } = error;
    const key = section === 'tls' ? `tls.${part}` : `manager.${part}_file`;
    const source = { cert: certFile, key: keyFile, ca: caFile }[part];
    throw new ConfigError([{ source, key, message: `${message} (${key})` }]);
  }
}
