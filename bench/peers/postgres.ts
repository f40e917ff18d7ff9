import { execFileSync } from 'node:child_process';
import { appendFileSync, chmodSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import pg from 'pg';
import { type Children, freePorts, versionOf } from '../children.js';

export interface PostgresPeer {
  readonly pool: pg.Pool;
  /** Each connection has a process, so they change. */
  pids(): number[];
}

/** PostgreSQL refuses to run as root. */
const AS_NOBODY = ['setpriv', '--reuid=65534', '--regid=65534', '--clear-groups', '--pdeathsig=KILL'];

/** Undefined when PostgreSQL is not installed. */
export function postgresVersion(): string | undefined {
  return versionOf('postgres', ['--version'])?.replace(/.*\) (\S+).*/, '$1');
}

/** A primary that answers a commit once one of its two standbys has synced it too. The three share all cores, as MemDB's nodes do. */
export async function withPostgres<Result>(
  children: Children,
  connections: number,
  use: (postgres: PostgresPeer) => Promise<Result>,
): Promise<Result> {
  if (postgresVersion() === undefined)
    throw new Error('postgres and initdb are not on the PATH: conda install -c conda-forge postgresql');
  const [home, ports] = [children.makeDirectory('postgres'), await freePorts(3)];
  chmodSync(children.directory, 0o711);
  chmodSync(home, 0o777);
  const [command, ...before] = [...(process.getuid?.() === 0 ? AS_NOBODY : []), 'env', '-C', home];
  const run = (...words: string[]) => execFileSync(command, [...before, ...words], { stdio: 'pipe' });
  run('initdb', '-D', '0', '-U', 'postgres', '-A', 'trust', '--locale=C', '--no-sync');
  appendFileSync(
    join(home, '0/postgresql.conf'),
    `listen_addresses = '127.0.0.1'\nunix_socket_directories = ''\nshared_buffers = 256MB
synchronous_standby_names = 'ANY 1 (*)'\nprimary_conninfo = 'host=127.0.0.1 port=${ports[0]} user=postgres'\n`,
  );
  for (const standby of ['1', '2']) {
    run('cp', '-a', '0', standby);
    writeFileSync(join(home, standby, 'standby.signal'), '');
  }
  const servers = ports.map((port, at) =>
    children.start('postgres', command, [...before, 'postgres', '-D', `${at}`, '-p', `${port}`]),
  );
  await servers[0].printed(/ready to accept connections/);
  const pool = new pg.Pool({
    host: '127.0.0.1',
    port: ports[0],
    user: 'postgres',
    max: connections,
    idleTimeoutMillis: 0,
  });
  const childrenOf = (pid: number): number[] =>
    (readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1').match(/\d+/g) ?? []).map(Number);
  try {
    const standbys = "SELECT FROM pg_stat_replication WHERE sync_state = 'quorum'";
    await servers[0].untilReady(async () => (await pool.query(standbys)).rowCount === 2);
    return await use({ pool, pids: () => servers.flatMap(({ pid }) => [pid, ...childrenOf(pid)]) });
  } finally {
    await pool.end();
    await Promise.all(servers.map((server) => children.stop(server)));
    rmSync(home, { recursive: true });
  }
}
