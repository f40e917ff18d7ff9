import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createClient } from '@connectrpc/connect';
import { createGrpcTransport } from '@connectrpc/connect-node';
import {
  Health,
  HealthCheckResponse_ServingStatus,
} from '@memdb/clustermanager/parts/grpc/generated/grpc/health/v1/health_pb.js';
import type { ExecutionContext } from 'ava';
import { freePorts } from './free-ports.js';
import { Program, repository, withoutMemDb } from './memdb-process.js';

/** Runs a command to completion, and fails the test with its output unless it succeeded. */
export function run(t: ExecutionContext, cwd: string, command: string, ...words: readonly string[]): string {
  const { status, stdout, stderr } = spawnSync(command, words, {
    cwd,
    encoding: 'utf8',
    env: withoutMemDb(process.env),
  });
  t.is(status, 0, `${command} ${words.join(' ')}\n${stdout}${stderr}`);
  return stdout;
}

const program = `
import { connect, type Client } from '@memdb/client';
declare const process: { argv: string[]; kill(pid: number): void };
const [, , url, pid] = process.argv as [string, string, string, string];
const db: Client = await connect(url, { connectTimeoutMs: 60_000, timeoutMs: 60_000 });
for (let index = 0; index < 50; index++) await db.set(\`key:\${index}\`, \`\${index}\`);
process.kill(Number(pid));
const values: (string | undefined)[] = [];
for (let index = 0; index < 50; index++) values.push(await db.get(\`key:\${index}\`));
await db.close();
if (values.join() !== values.map((_, index) => \`\${index}\`).join()) throw new Error(values.join());
`;

/**
 * Exercises an installed package as a user without a checkout would: a cluster by `memdb dev`, a program
 * that imports the client and loses a node, `require` of the client, `npx memdb`, the dashboard, and a call of gRPC.
 */
export async function usePackage(t: ExecutionContext, directory: string): Promise<void> {
  writeFileSync(join(directory, 'program.ts'), program);
  const tsc = join(repository, 'node_modules/.bin/tsc');
  const types = ['--strict', '--target', 'es2022', '--types', '', 'program.ts'];
  run(t, directory, tsc, '--module', 'esnext', '--moduleResolution', 'bundler', '--noEmit', ...types);
  run(t, directory, tsc, '--module', 'nodenext', ...types);
  const required = ['--input-type', 'commonjs', '--print', "typeof require('@memdb/client').connect"];
  t.is(run(t, directory, process.execPath, ...required), 'function\n');

  const port = await freePorts(t, 3);
  const words = ['dev', '--port', `${port}`, '--manager-port', `${port + 400}`];
  const dev = new Program(t, join(directory, 'node_modules/.bin/memdb'), words, { directory });
  const [url = ''] = await dev.printed(/memdb:\/\/[^']+/);
  const [, pid = ''] = await dev.printed(/node3 .* process (\d+)/);
  run(t, directory, process.execPath, 'program.js', url, pid);
  t.is(run(t, directory, 'npx', '--no', '--', 'memdb', 'get', 'key:7', '--timeout', '60s'), '7');
  const page = await fetch(`http://127.0.0.1:${port + 400}/`);
  t.true((await page.text()).includes('<title>MemDB</title>'));
  const grpc = createGrpcTransport({ baseUrl: `http://127.0.0.1:${port + 401}` });
  t.is((await createClient(Health, grpc).check({})).status, HealthCheckResponse_ServingStatus.SERVING);
  dev.signal('SIGINT');
  t.is((await dev.ended).code, 0);
}
