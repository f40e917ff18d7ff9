import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import {
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client,
  type S3ClientConfig,
} from '@aws-sdk/client-s3';
import { type ObjectStore, ObjectStoreError, type StoredObject } from '../../ports/object-store.js';
import { httpsAgentFor } from './https-agent.js';
import { type RequestError, S3Retries } from './s3-retries.js';

export interface S3Options {
  readonly bucket: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
  /** Whether an instance's metadata service may be asked for credentials and the region. */
  readonly usesInstanceMetadata: boolean;
  readonly onWarning?: (text: string) => void;
}

const CONNECT_TIMEOUT_MS = 10_000;
const SILENCE_TIMEOUT_MS = 30_000;
/** Not a URL, so that a profile whose `credential_source` is the metadata service fails before it connects. */
const NO_METADATA_ENDPOINT = 'no-instance-metadata';
/** The answers of proxies, gateways and limits on requests. */
const ACCESS_STATUSES = [401, 407, 408, 429, 502, 504];
const SECRET_VARIABLES = ['AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN', 'AWS_CONTAINER_AUTHORIZATION_TOKEN'];

/** Opens a prefix of a bucket. The library takes credentials, region and endpoint from the process's environment. */
export async function openS3Store(options: S3Options): Promise<ObjectStore> {
  const { env } = process;
  // A line `AWS_REGION=` means no region, and the library would refuse it.
  for (const name of Object.keys(env)) if (name.startsWith('AWS_') && env[name] === '') delete env[name];
  if (!options.usesInstanceMetadata) {
    env.AWS_EC2_METADATA_DISABLED = 'true';
    env.AWS_EC2_METADATA_SERVICE_ENDPOINT = NO_METADATA_ENDPOINT;
  }
  try {
    // An unused client reads the environment and the profile.
    const { config } = new S3Client({ defaultsMode: 'standard' });
    const region = await config.region().catch((error: Error) => {
      if (error.message !== 'Region is missing') throw error;
      return env.AWS_DEFAULT_REGION || 'us-east-1';
    });
    const hasEndpoint = (await config.serviceConfiguredEndpoint?.()) !== undefined;
    return new S3Store(new S3Client(clientConfig(region, hasEndpoint)), options);
  } catch (error) {
    throw new ObjectStoreError(withoutSecrets(`the settings for S3 are invalid: ${(error as Error).message}`));
  }
}

function clientConfig(region: string, hasEndpoint: boolean): S3ClientConfig {
  const { AWS_CA_BUNDLE, AWS_S3_ADDRESSING_STYLE = 'auto' } = process.env;
  const style = AWS_S3_ADDRESSING_STYLE.trim().toLowerCase();
  if (!['auto', 'path', 'virtual'].includes(style))
    throw new Error('AWS_S3_ADDRESSING_STYLE must be virtual, path or auto');
  // Given options in place of an agent, the library would send large objects without them.
  const httpsAgent = httpsAgentFor(process.env, AWS_CA_BUNDLE ? readFileSync(AWS_CA_BUNDLE) : undefined);
  return {
    region,
    defaultsMode: 'standard',
    followRegionRedirects: true,
    // Few compatible stores have a host name for each bucket.
    forcePathStyle: style === 'auto' ? hasEndpoint : style === 'path',
    // The library counts attempts and not time, and repeats no download that breaks off. `S3Retries` does.
    maxAttempts: 1,
    // Many of them refuse the newer checksums. Each write has its MD5, and each manifest the SHA-256 of its objects.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    requestHandler: {
      connectionTimeout: CONNECT_TIMEOUT_MS,
      socketTimeout: SILENCE_TIMEOUT_MS,
      ...(httpsAgent && { httpsAgent }),
    },
  };
}

/** An object has at most one segment of 1 GiB, and S3 takes 5 GiB in one request. So no upload needs parts. */
class S3Store implements ObjectStore {
  readonly #client: S3Client;
  readonly #bucket: string;
  readonly #prefix: string;
  readonly #retries: S3Retries;

  constructor(client: S3Client, { bucket, prefix, onWarning }: S3Options) {
    const { AWS_MAX_ATTEMPTS } = process.env;
    const attemptsMax = AWS_MAX_ATTEMPTS === undefined ? undefined : Number.parseInt(AWS_MAX_ATTEMPTS, 10);
    if (Number.isNaN(attemptsMax)) throw new Error('AWS_MAX_ATTEMPTS must be a number');
    this.#retries = new S3Retries({
      monotonicMs: () => performance.now(),
      pause,
      attemptsMax,
      onOutage: (error) => onWarning?.(withoutSecrets(`waiting for s3://${bucket}: ${reasonOf(error)}`)),
    });
    this.#client = client;
    this.#bucket = bucket;
    this.#prefix = prefix;
  }

  list(folder: string): Promise<StoredObject[]> {
    return this.#explained('list', folder, async () => {
      const objects: StoredObject[] = [];
      const range = { Bucket: this.#bucket, Prefix: `${this.#prefix}${folder}/`, Delimiter: '/' };
      let token: string | undefined;
      // A page may be short, or empty, and yet not be the last.
      do {
        const page = await this.#retries.run(() =>
          this.#client.send(new ListObjectsV2Command({ ...range, ContinuationToken: token })),
        );
        for (const { Key = '', Size = 0 } of page.Contents ?? [])
          objects.push({ name: `${folder}/${Key.slice(Key.lastIndexOf('/') + 1)}`, bytes: Size });
        token = page.IsTruncated ? page.NextContinuationToken : undefined;
        if (page.IsTruncated && !token)
          throw new Error('the store has cut a listing short, and not said where it goes on');
      } while (token !== undefined);
      return objects;
    });
  }

  read(name: string): Promise<Uint8Array | undefined> {
    const download = async () =>
      (await this.#client.send(new GetObjectCommand(this.#place(name)))).Body?.transformToByteArray();
    return this.#explained('read', name, () => this.#retries.run(download).catch(unlessMissing));
  }

  write(name: string, bytes: Uint8Array): Promise<void> {
    return this.#explained('write', name, () => this.#put(name, bytes));
  }

  /** A store without conditional writes overwrites the object. Creating one twice reveals that. */
  create(name: string, bytes: Uint8Array): Promise<boolean> {
    return this.#explained('write', name, async () => {
      try {
        await this.#put(name, bytes, '*');
        return true;
      } catch (error) {
        const status = (error as RequestError).$metadata?.httpStatusCode;
        if (status === 412) return false;
        if (status === 501) return this.#put(name, bytes).then(() => true);
        throw error;
      }
    });
  }

  remove(name: string): Promise<void> {
    return this.#explained('remove', name, async () => {
      await this.#retries.run(() => this.#client.send(new DeleteObjectCommand(this.#place(name)))).catch(unlessMissing);
    });
  }

  async #put(name: string, bytes: Uint8Array, ifNoneMatch?: '*'): Promise<void> {
    const ContentMD5 = createHash('md5').update(bytes).digest('base64');
    await this.#retries.run(() =>
      this.#client.send(
        new PutObjectCommand({ ...this.#place(name), Body: bytes, ContentMD5, IfNoneMatch: ifNoneMatch }),
      ),
    );
  }

  #place(name: string): { Bucket: string; Key: string } {
    return { Bucket: this.#bucket, Key: this.#prefix + name };
  }

  async #explained<Result>(action: string, name: string, work: () => Promise<Result>): Promise<Result> {
    try {
      return await work();
    } catch (error) {
      const message = `cannot ${action} s3://${this.#bucket}/${this.#prefix}${name}: ${reasonOf(error as RequestError)}`;
      const { name: kind, isOfProxy = false, $metadata } = error as RequestError;
      const status = $metadata?.httpStatusCode ?? 0;
      throw Object.assign(new ObjectStoreError(withoutSecrets(message)), {
        isRefusal: status >= 300 && status < 500,
        isOfAccess: isOfProxy || ACCESS_STATUSES.includes(status) || kind === 'SlowDown' || kind === 'Throttling',
      });
    }
  }
}

function unlessMissing(error: Error): undefined {
  if (error.name !== 'NoSuchKey') throw error;
}

const CHECK_CREDENTIALS = 'Check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY';
const ADVICE: Readonly<Record<string, string>> = {
  NoSuchBucket: 'Create the bucket first',
  AccessDenied:
    'A backup needs s3:ListBucket, s3:GetObject, s3:PutObject and s3:DeleteObject, and a restore the first two',
  InvalidAccessKeyId: CHECK_CREDENTIALS,
  SignatureDoesNotMatch: CHECK_CREDENTIALS,
};

function reasonOf({ name, message, code, input, $metadata }: RequestError): string {
  if (input === NO_METADATA_ENDPOINT || message.includes('from any providers'))
    return 'there are no credentials. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, or add --instance-metadata to use the role of this EC2 instance';
  if (code === 'ERR_INVALID_URL') return 'the endpoint is no URL. AWS_ENDPOINT_URL must begin with https:// or http://';
  const status = $metadata?.httpStatusCode;
  const text = (message || code || name).replace(/\.$/, '');
  if (/^(UNABLE_TO_|.*SELF_SIGNED)/.test(code ?? ''))
    return `${text}. Name the file of the store's CA in AWS_CA_BUNDLE`;
  if (status === undefined)
    return code === undefined ? text : `${text}. Check the network, AWS_ENDPOINT_URL and AWS_REGION`;
  return [`${text} (${status} ${name})`, ...(name in ADVICE ? [ADVICE[name]] : [])].join('. ');
}

/** A server's message may quote the request. */
function withoutSecrets(message: string): string {
  const secrets = SECRET_VARIABLES.flatMap((name) => process.env[name]?.trim() || []);
  return secrets.reduce((text, secret) => text.replaceAll(secret, '(secret)'), message);
}
