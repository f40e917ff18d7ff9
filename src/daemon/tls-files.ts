import { ConfigError } from '../config/config-error.js';
import { savedText } from '../config/saved-text.js';
import { TlsCredentials, type TlsPemContents, TlsTextError } from '../platform/network/tls-credentials.js';
import { CliError } from '../terminal/cli-error.js';
import type { CliIo } from '../terminal/cli-io.js';

/** The paths of the PEM files, and the section of the configuration that names them. */
export interface TlsFiles {
  readonly section: 'tls' | 'manager';
  readonly certFile: string;
  readonly keyFile: string;
  readonly caFile?: string | undefined;
  /** The hosts at which this server is dialed, as far as its configuration says. */
  readonly hosts: readonly string[];
}

/** Reads and checks the files. Throws `ConfigError` that names the file and says what is wrong with it. */
export function loadTls(files: TlsFiles, io: CliIo): TlsCredentials {
  return withConfigError(files, () => new TlsCredentials(readPemFiles(files, io)));
}

function readPemFiles({ certFile, keyFile, caFile }: TlsFiles, io: CliIo): TlsPemContents {
  const read = (part: keyof TlsPemContents, path: string): string => {
    try {
      return savedText(io.readFile(path));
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
