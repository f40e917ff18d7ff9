import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Client, connect } from '@memdb/client';
import { signalIfAlive } from '../../../bench/servers/child.js';
import { type ClusterFile, parseClusterFile } from '../../../src/cli/cluster/cluster-file.js';
import { freePorts } from './free-ports.js';
import { type Program, startMemDb } from './memdb-process.js';
import type { Teardown } from './teardown.js';

/** Generous, since other work on the machine may delay any request. */
const LONG_TIMEOUT_MS = 60_000;

export interface DevCluster {
  readonly program: Program;
  readonly directory: string;
  readonly port: number;
  /** `cluster.json` as it is now. */
  cluster(): ClusterFile;
  /** A client with long timeouts; closed when the test ends. */
  connect(): Promise<Client>;
}

/** Starts `memdb dev` in `directory` and waits until it says that it serves. */
export async function startDev(
  t: Teardown,
  directory: string,
  options: {
    readonly port?: number;
    readonly words?: readonly string[];
    readonly environment?: Readonly<Record<string, string>>;
  } = {},
): Promise<DevCluster> {
  const port = options.port ?? (await freePorts(t, 3));
  const program = startMemDb(
    t,
    ['dev', '--port', String(port), '--manager-port', String(port + 400), ...(options.words ?? [])],
    { directory, ...(options.environment === undefined ? {} : { environment: options.environment }) },
  );
  await program.printed(/MemDB serves/);
  const cluster = (): ClusterFile => readCluster(directory);
  const { nodes } = cluster();
  t.teardown(() => {
    // It may have started some anew.
    const pids = (program.running ? cluster().nodes : nodes).map((node) => node.pid ?? 0);
    for (const pid of pids.filter((pid) => pid > 0)) signalIfAlive(pid, 'SIGKILL');
  });
  const connectWithLongTimeouts = async (): Promise<Client> => {
    const client = await connect(cluster().clientUrl, {
      connectTimeoutMs: LONG_TIMEOUT_MS,
      timeoutMs: LONG_TIMEOUT_MS,
    });
    t.teardown(() => client.close());
    return client;
  };
  return { program, directory, port, cluster, connect: connectWithLongTimeouts };
}

export function readCluster(directory: string): ClusterFile {
  const text = readFileSync(join(directory, '.memdb/cluster.json'), 'utf8');
  const cluster = parseClusterFile(text);
  if (cluster === undefined) throw new Error(`not a cluster file: ${text}`);
  return cluster;
}

/** Ends it as Ctrl-C does. */
export async function stopDev(dev: DevCluster): Promise<number | null> {
  dev.program.signal('SIGINT');
  return (await dev.program.ended).code;
}
