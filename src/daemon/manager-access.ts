import type { ManagerAccess } from '@memdb/clustermanager';
import type { WireApplication } from '@memdb/protocol';
import { ApplicationKeys } from '../config/application-keys.js';
import type { MemDbConfig } from '../config/config.js';
import type { KeyRing, SharedKey } from '../config/key-ring.js';
import type { LoadedConfig } from '../config/load-config.js';
import { savedText } from '../config/saved-text.js';
import type { Rights } from '../model/rights.js';
import { watchForChange } from '../platform/disk/file-watch.js';
import { onSignals } from '../platform/process/own-process.js';
import type { JsonTelemetry } from '../platform/telemetry/json-telemetry.js';
import { CliError, ExitCode } from '../terminal/cli-error.js';
import type { CliIo } from '../terminal/cli-io.js';
import { loadKeys, missingKeyRoleMessage, readKeys } from './load-keys.js';
import { planManagerReload, tryReload } from './reload.js';

/** Minimum length of a configured bearer token, so that it cannot be guessed. */
const TOKEN_CHARACTERS_MIN = 32;

export interface ManagerCredentialFilesOptions {
  readonly config: MemDbConfig;
  /** Reads the configuration again. Throws `ConfigError`. */
  readonly load: () => LoadedConfig;
  readonly io: CliIo;
  readonly telemetry: JsonTelemetry;
}

/** The keys and configured tokens of a manager. They are read again when one of their files changes, and on SIGHUP. */
export class ManagerCredentialFiles {
  /** Whether the last reload has refused a file. */
  isRefused = false;
  readonly #options: ManagerCredentialFilesOptions;
  #config: MemDbConfig;
  #ring: KeyRing;
  readonly #derived: ApplicationKeys = new ApplicationKeys();
  #applications: readonly WireApplication[] = [];
  #access: ManagerAccess;
  #onChange: (access: ManagerAccess) => void = () => {};
  #unwatch: readonly (() => void)[] = [];

  /** Reads the keys file and the token files. Throws if one of them is unusable. */
  constructor(options: ManagerCredentialFilesOptions) {
    const { config, io } = options;
    this.#options = options;
    this.#config = config;
    onSignals(['SIGHUP'], () => this.#reload('SIGHUP'));
    this.#watchFiles(config);
    const { ring, warnings } = loadKeys(config.auth.keysFile, io, 'admin');
    this.#access = loadManagerAccess(config, ring, io);
    this.#ring = ring;
    this.#warn(warnings);
  }

  get access(): ManagerAccess {
    const derived = this.#applicationKeys.map(({ id, secret, rights }) => ({
      id,
      secret,
      isRestricted: true,
      owner: rights?.owner,
      application: rights?.grants.application,
    }));
    return { ...this.#access, clientKeys: [...this.#access.clientKeys, ...derived] };
  }

  /** The secret from which those of the applications derive. */
  get root(): Uint8Array | undefined {
    return this.#ring.preferred('apps')?.secret;
  }

  get #applicationKeys(): readonly SharedKey[] {
    return this.#derived.of(this.root, this.#applications);
  }

  setApplications(all: readonly WireApplication[]): void {
    this.#applications = all;
    this.#onChange(this.access);
  }

  /** The current rights of a client key; undefined if it may do everything. */
  rightsOf(keyId: string): Rights | undefined {
    return this.#applicationKeys.find(({ id }) => id === keyId)?.rights ?? this.#ring.rights(keyId);
  }

  /**
   * Subscribes to changes of keys and tokens. `onChange` is called after each reload, and also at once, since the files
   * may have changed while the manager started.
   */
  follow(onChange: (access: ManagerAccess) => void): void {
    this.#onChange = onChange;
    onChange(this.access);
  }

  #reload(cause: string): void {
    const { load, io, telemetry } = this.#options;
    const { refusal } = tryReload(telemetry, cause, () => {
      const plan = planManagerReload(this.#config, load().config);
      const { config, applied } = plan;
      // A file without an admin key is applied too, or the last one could not be revoked.
      const { ring, warnings } = readKeys(config.auth.keysFile, io);
      this.#access = loadManagerAccess(config, ring, io);
      this.#ring = ring;
      this.#config = config;
      this.#onChange(this.access);
      telemetry.setLevel(config.log.level);
      if (applied.length > 0) this.#watchFiles(config);
      this.#warn(warnings);
      if (ring.preferred('admin') === undefined)
        this.#warn([`${config.auth.keysFile} ${missingKeyRoleMessage('admin')}`]);
      telemetry.log('info', 'reloaded', { cause, applied: applied.join(', '), keys: ring.describe() });
      return plan;
    });
    this.isRefused = refusal !== undefined;
  }

  #watchFiles({ auth, manager }: MemDbConfig): void {
    for (const unwatch of this.#unwatch) unwatch();
    const tokenFiles = [manager.tokenFile, manager.dataTokenFile].filter((path) => path !== undefined);
    this.#unwatch = [
      watchForChange(auth.keysFile, () => this.#reload('keys-file')),
      ...tokenFiles.map((path) => watchForChange(path, () => this.#reload('token-file'))),
    ];
  }

  #warn(warnings: readonly string[]): void {
    for (const message of warnings) this.#options.telemetry.log('warn', 'config-warning', { message });
  }
}

export function keysOfManager(ring: KeyRing): Omit<ManagerAccess, 'token' | 'dataToken'> {
  return {
    adminKeys: ring.all('admin'),
    clientKeys: ring
      .all('client')
      .map(({ id, secret, rights }) => ({ id, secret, isRestricted: rights !== undefined })),
    viewerKeys: ring.all('viewer'),
  };
}

function loadManagerAccess({ manager }: MemDbConfig, ring: KeyRing, io: CliIo): ManagerAccess {
  return {
    ...keysOfManager(ring),
    token: readToken('token_file', manager.tokenFile, io),
    dataToken: readToken('data_token_file', manager.dataTokenFile, io),
  };
}

function readToken(setting: string, path: string | undefined, io: CliIo): string | undefined {
  if (path === undefined) return undefined;
  const token = savedText(io.readFile(path)).trim();
  if (token.length >= TOKEN_CHARACTERS_MIN) return token;
  throw new CliError(
    'config-invalid',
    ExitCode.failed,
    `${path} (manager.${setting}) must hold a token of at least ${TOKEN_CHARACTERS_MIN} characters, such as: openssl rand -hex 32`,
  );
}
