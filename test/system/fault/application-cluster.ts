import type { ExecutionContext } from 'ava';
import { freePorts } from '../e2e/free-ports.js';
import { type Program, runMemDb, startMemDb, temporaryDirectory } from '../e2e/memdb-process.js';
import { eventually } from '../e2e/moving.js';
import { RealCluster, type RealClusterOptions } from './real-cluster.js';

interface ApplicationCluster {
  readonly cluster: RealCluster;
  readonly clientUrl: string;
  /** Where `memdb` runs, and with what. */
  readonly directory: string;
  readonly environment: Record<string, string>;
  memdb(...words: string[]): Promise<string>;
}

/** Nodes with one application, and the command `memdb` of their operator. */
export async function clusterWithApplication(
  t: ExecutionContext,
  name: string,
  size: RealClusterOptions = { nodes: 3 },
): Promise<ApplicationCluster> {
  const cluster = await RealCluster.start(t, { ...size, hasApplications: true });
  const environment = { MEMDB_URL: cluster.url('admin'), MEMDB_AUTH_KEYS_FILE: cluster.keysFile };
  const directory = temporaryDirectory(t);
  const memdb = async (...words: string[]): Promise<string> => {
    const { code, stdout, stderr } = await runMemDb(t, [...words, '--timeout', '60s'], { directory, environment });
    t.is(code, 0, stderr);
    return `${stdout}`;
  };
  const { clientUrl } = JSON.parse(await memdb('app', 'create', name, '--memory', '256MiB', '--json'));
  return { cluster, directory, environment, memdb, clientUrl };
}

export async function startManager(
  t: ExecutionContext,
  cluster: RealCluster,
  environment: Record<string, string>,
): Promise<{ program: Program; url: string; grpcUrl: string }> {
  const port = await freePorts(t, 2);
  const settings = [`auth.keys_file=${cluster.keysFile}`, `manager.grpc_listen=127.0.0.1:${port + 1}`];
  const words = ['manager', '--seeds', cluster.addresses.join(), '--listen', `127.0.0.1:${port}`];
  const program = startMemDb(t, [...words, ...settings.flatMap((one) => ['--set', one])], {
    directory: '/',
    environment,
  });
  await program.logged('listening');
  await eventually(async () => (await fetch(`http://127.0.0.1:${port}/readyz`)).ok);
  return { program, url: `http://127.0.0.1:${port}`, grpcUrl: `http://127.0.0.1:${port + 1}` };
}

export async function loginHeaders(managerUrl: string, clientUrl: string): Promise<{ Authorization: string }> {
  const login = await fetch(`${managerUrl}/api/v1/login`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({ clientKey: clientUrl.slice('memdb://'.length, clientUrl.indexOf('@')) }),
  });
  return { Authorization: `Bearer ${((await login.json()) as { token: string }).token}` };
}
