/**
 * `npm run generate`: writes the code of the messages and services in `protocol/*.proto` into `clustermanager/src/grpc/generated/`
 * (or the folder that is named). Needs `protoc` with the files of Google: the package libprotobuf-dev of Debian has those.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';

const root = join(import.meta.dirname, '../..');
const folder = process.argv[2] ?? join(root, 'clustermanager/src/grpc/generated');
mkdirSync(folder, { recursive: true });
execFileSync(
  'protoc',
  [
    `--plugin=${join(root, 'node_modules/.bin/protoc-gen-es')}`,
    `--es_out=${folder}`,
    '--es_opt=target=ts,import_extension=js,erasable_syntax=true',
    `--proto_path=${join(root, 'protocol')}`,
    ...['memdb.proto', 'grpc/health/v1/health.proto', 'grpc/reflection/v1/reflection.proto'],
  ],
  { stdio: 'inherit' },
);
