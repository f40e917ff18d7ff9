import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from '@memdb/client';
import { formatUrl } from '@memdb/protocol';
import type { ExecutionContext } from 'ava';
import { commandsFor } from '../../src/cli/command-table.js';
import { runCli } from '../../src/cli/program.js';
import { formatKey, generateKey } from '../../src/config/key-ring.js';
import { SystemRandom } from '../../src/platform/process/system-random.js';
import type { CliIo } from '../../src/terminal/cli-io.js';
import { processIo } from '../../src/terminal/process-io.js';
import type { TlsAuthority } from '../harness/support/tls-authority.js';
import { freePorts } from '../system/e2e/free-ports.js';
import { type Program, startMemDb, temporaryDirectory } from '../system/e2e/memdb-process.js';

export interface Printed {
  readonly code: number;
  readonly text: string;
  readonly bytes: Buffer;
  readonly errors: string;
}

export interface Site {
  readonly directory: string;
  readonly node: Program;
  readonly httpPort: number;
  readonly adminUrl: string;
  /** Each command with each option that it has had beside `--app`, such as `get --timeout`. */
  readonly usedOptions: ReadonlySet<string>;
  /** Returns the path. */
  write(name: string, content: string | Uint8Array): string;
  /** Runs a command in this process, with the admin key. */
  memdb(line: string, io?: Partial<CliIo>): Promise<Printed>;
}

/** One node as in production: with TLS, Sentinel and a port for Redis Cluster. */
export async function startSite(t: Pick<ExecutionContext, 'teardown'>, authority: TlsAuthority): Promise<Site> {
  const [directory, port] = [temporaryDirectory(t), await freePorts(t, 5)];
  const write: Site['write'] = (name, content) => {
    writeFileSync(join(directory, name), content, { mode: 0o600 });
    return join(directory, name);
  };
  const keys = (['admin', 'client', 'node', 'apps'] as const).map((role) =>
    generateKey(role, undefined, new SystemRandom()),
  );
  const [keysFile, caFile] = [write('keys.toml', keys.map(formatKey).join('\n')), write('ca.pem', authority.cert)];
  const { cert, key } = await authority.issue('node');
  const listeners = ['node.listen', 'node.http', 'redis.listen', 'redis.sentinel_listen', 'redis.cluster_listen'];
  const settings = [
    ...listeners.map((name, at) => `${name}=127.0.0.1:${port + at}`),
    ...[
      `auth.keys_file=${keysFile}`,
      `tls.ca=${caFile}`,
      `tls.cert=${write('cert.pem', cert)}`,
      `tls.key=${write('key.pem', key)}`,
    ],
    ...['cluster.founders=1', 'cluster.bootstrap_wait=0s', 'log.format=json'],
  ].flatMap((setting) => ['--set', setting]);
  const node = startMemDb(t, ['server', '--data', 'data', '--seeds', `127.0.0.1:${port}`, ...settings], { directory });
  const adminUrl = formatUrl({
    keyId: keys[0].id,
    secret: keys[0].secret,
    seeds: [{ host: '127.0.0.1', port }],
    tls: true,
    caFile,
  });
  const [ofProcess, usedOptions] = [processIo(), new Set<string>()];
  const patient = ((url, options) =>
    connect(url as string, { timeoutMs: 60_000, connectTimeoutMs: 60_000, ...options })) as typeof connect;
  const memdb: Site['memdb'] = async (line, replaced) => {
    const words = line.split(' ');
    if (words.includes('--app')) for (const word of words) usedOptions.add(`${words[0]} ${word}`);
    const output: Buffer[] = [];
    let errors = '';
    const io: CliIo = {
      ...ofProcess,
      ...{ outputIsTerminal: false, inputIsTerminal: false },
      environment: { MEMDB_URL: adminUrl, MEMDB_AUTH_KEYS_FILE: keysFile },
      writeError: (text) => {
        errors += text;
      },
      ...replaced,
      writeOutput: (data) => {
        output.push(Buffer.from(data));
        replaced?.writeOutput?.(data);
      },
    };
    const code = await runCli({ arguments: words, version: '1', io, commandsFor, connect: patient });
    const bytes = Buffer.concat(output);
    return { code, bytes, text: `${bytes}`, errors };
  };
  return { directory, node, httpPort: port + 1, adminUrl, usedOptions, write, memdb };
}
