import type { Client } from '@memdb/client';
import { FORMAT_HIGHEST } from '../../model/cluster-format.js';
import type { SizeLimits } from '../../model/long-commands.js';
import { CliError } from '../../terminal/cli-error.js';
import { withClient } from '../cluster/connection.js';
import type { CliContext } from '../context/cli-context.js';
import type { EntryOrRejection } from '../exchange/entry.js';
import { featuresOfFormat } from '../exchange/known-commands.js';
import { RedisSource, type RedisSourceOptions } from '../exchange/redis/redis-source.js';
import { readCommandUse, sampleKeys } from '../exchange/redis/redis-survey.js';
import { readSizeLimits } from '../exchange/size-limits.js';
import { Survey } from '../exchange/survey.js';
import { surveyReport } from '../exchange/survey-report.js';
import { type SourceOptions, TIMEOUT_MS } from './source-options.js';

/** Those of a node with the default settings. */
export const DEFAULT_LIMITS: SizeLimits = { keyBytes: 4096, valueBytes: 8 * 2 ** 20, elementBytes: 16_703_344 };

/** `memdb import --dry-run`: examines a sample of a server's keys, or all entries of a file. It needs no cluster. */
export async function runDryRun(
  context: CliContext,
  options: SourceOptions,
  from: RedisSourceOptions | AsyncIterable<EntryOrRejection>,
): Promise<void> {
  const { report } = context;
  let [limits, format]: [SizeLimits | undefined, number] = [undefined, FORMAT_HIGHEST];
  const ask = async (client: Client): Promise<void> => {
    limits = await readSizeLimits(client, options.timeout ?? TIMEOUT_MS);
    format = client.topology?.format ?? 0;
  };
  await withClient(context, options, ask).catch((error: unknown) => {
    if (!(error instanceof CliError && error.code === 'no-cluster')) throw error;
  });
  if (limits === undefined) report.note('memdb: no cluster has told its limits, so the default ones are assumed');
  const survey = new Survey(limits ?? DEFAULT_LIMITS);
  const findings = { survey, format, features: featuresOfFormat(format), commands: undefined, eviction: undefined };
  if (Symbol.asyncIterator in from) {
    for await (const line of from) survey.add(line);
    return report.result(...surveyReport(findings));
  }
  const source = await RedisSource.open(from);
  // The commands are read first, since the sample runs some of its own.
  const commands = await readCommandUse(source);
  await sampleKeys(source, from.selection, survey);
  const [info] = source.infos;
  const eviction = info.get('maxmemory') === '0' ? undefined : info.get('maxmemory_policy');
  report.result(...surveyReport({ ...findings, commands, eviction }));
}
