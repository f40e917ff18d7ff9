import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { newKey, writeKeysFile } from '../../../bench/servers/keys-file.js';
import { freePorts } from './free-ports.js';
import { type Program, runMemDb, startMemDb, temporaryDirectory } from './memdb-process.js';
import type { Teardown } from './teardown.js';

/** A configuration and keys for one node of its own. */
export interface SingleNode {
  readonly directory: string;
  readonly port: number;
  readonly keysFile: string;
  readonly configFile: string;
  readonly url: string;
}

export async function makeKey(t: Teardown, role: string, id: string): Promise<{ table: string; secret: string }> {
  const made = await runMemDb(t, ['keygen', '--role', role, '--id', id], { directory: '/' });
  const table = made.stdout.toString();
  return { table, secret: /secret = "([^"]+)"/.exec(table)?.[1] ?? '' };
}

/** A directory with a configuration and keys for one node, which is not started. */
export async function prepare(t: Teardown): Promise<SingleNode> {
  const directory = temporaryDirectory(t);
  const port = await freePorts(t, 4);
  const keysFile = join(directory, 'keys.toml');
  const configFile = join(directory, 'memdb.toml');
  const client = newKey('client', 'app');
  writeKeysFile(keysFile, [newKey('node', 'peers'), client]);
  writeFileSync(
    configFile,
    `[node]\ndata_dir = "${directory}/data"\nlisten = "127.0.0.1:${port}"\nhttp = "127.0.0.1:${port + 100}"\n` +
      `[cluster]\nreplication_factor = 1\n[auth]\nkeys_file = "${keysFile}"\n`,
  );
  return { directory, port, keysFile, configFile, url: `memdb://app:${client.secret}@127.0.0.1:${port}` };
}

/** Resolves once the node serves. */
export async function start(t: Teardown, node: SingleNode, words: readonly string[] = []): Promise<Program> {
  const server = startMemDb(t, ['server', '--config', node.configFile, ...words], { directory: node.directory });
  await server.logged('serving');
  return server;
}
