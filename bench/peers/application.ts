import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { freePorts } from '../children.js';
import { commandFor, type MemdbOptions, type MemdbPeer } from './memdb.js';
import { redisCommand } from './redis-command.js';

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

/** The name by which MemDB's Sentinels know the primary of an application. */
export const MASTER_NAME = 'memdb';

/** Ports for the Sentinels of three nodes, and the option of `startMemdb` that opens them. */
export async function threeSentinels(): Promise<{ ports: number[]; setUp: NonNullable<MemdbOptions['setUp']> }> {
  const ports = await freePorts(3);
  const setUp = async () =>
    ports.map((port) => ({ settings: { 'redis.sentinel_listen': `127.0.0.1:${port}` }, environment: {} }));
  return { ports, setUp };
}

/** The port to which a Sentinel sends the Redis clients of an application. */
export async function primaryPortOf({ redisUrl }: Application, sentinelPort: number): Promise<number> {
  const { username, password } = new URL(redisUrl);
  const words = `AUTH ${username} ${password}\r\nSENTINEL get-master-addr-by-name ${MASTER_NAME}\r\n`;
  const reply = await redisCommand(sentinelPort, words, (text) => /^(-|\*-1|\d+\r\n)/m.test(text));
  const port = /^(\d+)\r\n/m.exec(reply)?.[1];
  if (port === undefined) throw new Error(`the Sentinel names no primary: ${reply}`);
  return Number(port);
}
