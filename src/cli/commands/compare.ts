import type { Command } from 'commander';
import { compareKeys } from '../../migrate/compare/compare-keys.js';
import { placeOf } from '../../migrate/key-address.js';
import { countWithNoun } from '../../migrate/omissions.js';
import { RedisSource } from '../../migrate/source/redis-source.js';
import { ExitCode } from '../../terminal/cli-error.js';
import { bytesField, showValue } from '../../terminal/value-text.js';
import { addDataOptions, withClient } from '../cluster/connection.js';
import { ownRange } from '../cluster/own-rights.js';
import { callOfCluster } from '../cluster/server-call.js';
import { type CliContext, makeProgressPrinter } from '../context/cli-context.js';
import {
  addSourceOptions,
  redisSourceOptions,
  type SourceOptions,
  TIMEOUT_MS,
  URL_OF_SOURCE,
} from './source-options.js';

/** `memdb compare --with redis://HOST`: a line for each key that differs. */
export function registerCompare(program: Command, context: CliContext): void {
  const command = program
    .command('compare')
    .description(
      'compare keys, values and expiries with those of a running Redis or Valkey; exits with 3 if any differ',
    )
    .requiredOption('--with <url>', URL_OF_SOURCE);
  addDataOptions(addSourceOptions(command), { timeout: '10s' }).action(
    async (options: SourceOptions & { readonly with: string }) => {
      const { io, report } = context;
      const server = redisSourceOptions(options.with, options, context);
      const showProgress = makeProgressPrinter(context);
      await withClient(context, options, async (client) => {
        const range = await ownRange(client);
        const redis = { ...server, selection: server.selection.within(range) };
        const source = await RedisSource.open(redis);
        let [count, changing] = [0, 0];
        report.beginList('differences');
        const keys = await compareKeys({
          client,
          source,
          selection: redis.selection,
          call: callOfCluster(client, context),
          skipsOtherTypes: options.skipOtherTypes === true,
          timeoutMs: options.timeout ?? TIMEOUT_MS,
          nowMs: redis.nowMs,
          pause: (milliseconds) => io.pause(milliseconds),
          onProgress: (compared) => showProgress(`${countWithNoun(compared, 'key')} so far`),
          onDifference: (subject, difference, isChanging) => {
            count++;
            changing += Number(isChanging);
            if (typeof subject === 'string')
              return report.listItem({ subject, difference }, `${subject}: ${difference}\n`);
            const { database: stored, name } = placeOf(subject);
            const database = range.numberOf(stored);
            const text = `database ${database}, key ${showValue(name, Number.POSITIVE_INFINITY)}: ${isChanging ? 'it keeps changing; ' : ''}${difference}\n`;
            report.listItem({ database, ...bytesField('key', name), difference, changing: isChanging }, text);
          },
        });
        report.endList({ count, changing, keys, complete: true });
        const advice =
          changing === 0 ? '' : `; ${changing} kept changing, so compare again when the writers stand still`;
        const found = count === 0 ? 'no difference' : countWithNoun(count, 'difference');
        report.result({}, `${countWithNoun(keys, 'key')} of the source compared: ${found}${advice}\n`);
        if (count > 0) context.exitCode = ExitCode.notFound;
      });
    },
  );
}
