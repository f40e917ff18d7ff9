import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { commandFor, type MemdbPeer } from './memdb.js';

export interface Application {
  readonly clientUrl: string;
  readonly redisUrl: string;
}

/** Makes an application, by default with a limit that no benchmark reaches. */
export async function createApplication(
  { adminUrl, keysFile }: MemdbPeer,
  checkout?: string,
  memory = '256MiB',
): Promise<Application> {
  const [command] = commandFor(undefined, checkout);
  const words = ['app', 'create', 'bench', '--memory', memory, '--json'];
  const { stdout } = await promisify(execFile)(command, words, {
    env: { ...process.env, MEMDB_URL: adminUrl, MEMDB_AUTH_KEYS_FILE: keysFile },
  });
  return JSON.parse(stdout);
}
