import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import test from 'ava';
import { repository, temporaryDirectory } from './memdb-process.js';

const generated = join(repository, 'clustermanager/src/grpc/generated');

test('the generated gRPC code is up to date with protocol/*.proto', async (t) => {
  const folder = temporaryDirectory(t);
  try {
    await promisify(execFile)(process.execPath, ['dist/scripts/generate.js', folder], { cwd: repository });
  } catch (error) {
    if (!/spawnSync protoc ENOENT|google\/protobuf\/\w+\.proto: File not found/.test(String(error))) throw error;
    t.log('skipped: protobuf-compiler or libprotobuf-dev is not installed');
    t.pass();
    return;
  }
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.ts'));
  t.is(files.length, 3);
  for (const name of files) t.is(readFileSync(join(folder, name), 'utf8'), readFileSync(join(generated, name), 'utf8'));
});
