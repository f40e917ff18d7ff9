import { textBytes } from '@memdb/protocol';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { countWithNoun } from '../omissions.js';
import { errorOf, isUnavailable, type Words } from '../replies.js';
import type { RedisPorts } from '../source/redis-connection.js';
import { RedisConnection } from '../source/redis-connection.js';
import { ownsKeys } from '../source/redis-servers.js';
import type { FollowedKeys } from './followed-keys.js';
import type { SourceLink } from './source-link.js';

const SAMPLED_KEYS = 1000;

/**
 * Throws CliError if a server lacks most of the keys that came from the source, as after a restart without its data. MemDB then
 * has the last copy. Rejects with SourceError if the server cannot answer now.
 */
export async function requireKeptKeys(link: SourceLink, keys: FollowedKeys, ports: RedisPorts): Promise<void> {
  const { deadlines } = keys.target;
  const owns = ownsKeys(link.shard);
  const ids = keys.idsWhere((id) => owns(textBytes(id.slice(1))) && !deadlines.hasPassed(id));
  // The follower also knows keys that have ended with their last element, so it may need several draws.
  const stride = Math.ceil(ids.length / SAMPLED_KEYS);
  const sample: string[] = [];
  for (let draw = 0; draw < stride && sample.length < SAMPLED_KEYS / 2; draw++)
    sample.push(...(await keys.target.existing(ids.filter((_, at) => at % stride === draw))));
  if (sample.length === 0) return;
  const redis = await RedisConnection.open(link.finder.current, ports);
  const questions = sample.flatMap((id): Words[] => [
    ['select', keys.options.selection.sourceOf(id.charCodeAt(0))],
    ['exists', id.slice(1)],
  ]);
  const answers = (await redis.pipeline(questions).finally(() => redis.close())).filter((_, at) => at % 2 === 1);
  const refusal = answers.map(errorOf).find(isUnavailable);
  const missing =
    refusal === undefined ? answers.filter((answer) => redis.orThrow(answer) === 0).length : sample.length;
  if (2 * missing <= sample.length) return;
  const finding =
    refusal === undefined
      ? `lacks ${missing} of ${countWithNoun(sample.length, 'sampled key')}`
      : `does not show its keys (${refusal})`;
  const message = `the source ${link.name} has restarted or was replaced, and ${finding}. MemDB may have the last copy, so the import stops and keeps it. To go on, and remove what the source lacks, run the import again with --mirror`;
  throw new CliError('source-lost-keys', ExitCode.failed, message);
}
