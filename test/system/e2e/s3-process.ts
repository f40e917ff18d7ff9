import { rmSync, writeFileSync } from 'node:fs';
import { devNull, tmpdir } from 'node:os';
import { join } from 'node:path';
import { CreateBucketCommand, S3Client } from '@aws-sdk/client-s3';
import { freePorts } from './free-ports.js';
import { startServer, temporaryDirectory } from './memdb-process.js';
import type { Teardown } from './teardown.js';

const CREDENTIALS = { accessKeyId: 'tester', secretAccessKey: 'secret-of-the-tester' };

/**
 * An environment in which the library for S3 reaches only this address on loopback, whatever the developer's own says. It
 * has no credentials.
 */
export function loopbackEnvironment(endpoint: string): Record<string, string> {
  const inherited = Object.keys(process.env).filter((name) => /^AWS_|_proxy$/i.test(name));
  return {
    ...Object.fromEntries(inherited.map((name) => [name, ''])),
    AWS_ENDPOINT_URL: endpoint,
    AWS_EC2_METADATA_SERVICE_ENDPOINT: endpoint,
    AWS_CONFIG_FILE: devNull,
    AWS_SHARED_CREDENTIALS_FILE: devNull,
  };
}

export const S3_CREDENTIALS: Readonly<Record<string, string>> = {
  AWS_ACCESS_KEY_ID: CREDENTIALS.accessKeyId,
  AWS_SECRET_ACCESS_KEY: CREDENTIALS.secretAccessKey,
};

export interface S3Server {
  /** Leads `memdb` to this server. */
  readonly environment: Readonly<Record<string, string>>;
  readonly client: S3Client;
}

/** Starts SeaweedFS on loopback, with one bucket. It ends with the test. */
export async function startS3(t: Teardown, bucket: string): Promise<S3Server> {
  const [directory, port] = [temporaryDirectory(t), await freePorts(t, 4)];
  const credentials = [{ accessKey: CREDENTIALS.accessKeyId, secretKey: CREDENTIALS.secretAccessKey }];
  const identities = [{ name: 'tester', credentials, actions: ['Admin', 'Read', 'List', 'Write'] }];
  writeFileSync(join(directory, 's3.json'), JSON.stringify({ identities }));
  const parts = ['master', 'volume', 'filer', 's3'];
  const ports = parts.flatMap((part, at) => [`-${part}.port=${port + at}`, `-${part}.port.grpc=${port + 100 + at}`]);
  const words = ['server', '-dir=.', '-ip=127.0.0.1', '-master.peers=none', '-master.volumeSizeLimitMB=64', ...ports];
  const s3 = [
    '-s3',
    '-s3.config=s3.json',
    '-s3.port.iceberg=0',
    '-s3.localSocket=s3.sock',
    '-filer.localSocket=filer.sock',
  ];
  t.teardown(() => {
    for (const [at, part] of parts.entries())
      rmSync(join(tmpdir(), `seaweedfs-${part}-grpc-${port + 100 + at}.sock`), { force: true });
  });
  const endpoint = `http://127.0.0.1:${port + 3}`;
  const server = startServer(t, ['weed', ...words, ...s3], { directory });
  await server.untilReady(() => fetch(endpoint).then(Boolean, () => false), 100);
  const client = new S3Client({
    endpoint,
    credentials: CREDENTIALS,
    region: 'us-east-1',
    defaultsMode: 'standard',
    forcePathStyle: true,
  });
  t.teardown(() => client.destroy());
  await client.send(new CreateBucketCommand({ Bucket: bucket }));
  return { environment: { ...loopbackEnvironment(endpoint), ...S3_CREDENTIALS }, client };
}
