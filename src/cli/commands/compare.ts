import type { Command } from 'commander';
import { compareFile } from '../../migrate/compare/compare-file.js';
import { type CompareOptions, compareKeys } from '../../migrate/compare/compare-keys.js';
import { readFile } from '../../migrate/files/read-file.js';
import { placeOf } from '../../migrate/key-address.js';
import { countWithNoun } from '../../migrate/omissions.js';
import { Selection } from '../../migrate/selection.js';
import { RedisSource } from '../../migrate/source/redis-source.js';
import { type Contents, contentsText, ExtraCounts } from '../../migrate/space-extras.js';
import { ExitCode } from '../../terminal/cli-error.js';
import { bytesField, showValue } from '../../terminal/value-text.js';
import { keyPrefixOfClient } from '../cluster/client-views.js';
import { addDataOptions, withClient } from '../cluster/connection.js';
import { hasKeys } from '../cluster/other-places.js';
import { Place } from '../cluster/place.js';
import { callOfCluster } from '../cluster/server-call.js';
import { type CliContext, makeProgressPrinter } from '../context/cli-context.js';
import {
  addSourceOptions,
  redisSourceOptions,
  refuseUrlAsFile,
  type SourceOptions,
  TIMEOUT_MS,
  URL_OF_SOURCE,
} from './source-options.js';

interface CompareCommandOptions extends SourceOptions {
  readonly with?: string;
  readonly encoding?: string;
}

/** `memdb compare FILE`, `memdb compare --with redis://HOST`: a line for each key that differs. */
export function registerCompare(program: Command, context: CliContext): void {
  const command = program
    .command('compare')
    .description(
      'compare keys, values and expiries with those of a file, or of a running Redis or Valkey; exits with 3 if any differ',
    )
    .argument('[file]', 'what memdb import takes, such as the export of another application; - reads standard input')
    .option('--with <url>', `read a running server instead: ${URL_OF_SOURCE}`)
    .option('--encoding <name>', 'of a file that is not UTF-8, such as windows-1252');
  addDataOptions(addSourceOptions(command), { timeout: '10s' }).action(
    async (file: string | undefined, options: CompareCommandOptions) => {
      if ((file === undefined) === (options.with === undefined))
        command.error('error: give either a file (- for standard input) or --with redis://HOST');
      const { io, report } = context;
      refuseUrlAsFile(file, '--with');
      const [path, isFile] = [file ?? '-', file !== undefined];
      const server = options.with === undefined ? undefined : redisSourceOptions(options.with, options, context);
      const chosen = server?.selection ?? new Selection({ ...options, source: options.fromDatabase });
      const showProgress = makeProgressPrinter(context);
      await withClient(context, options, async (client) => {
        const place = await Place.of(client);
        const selection = chosen.within(place.range, place.application);
        const source = server && (await RedisSource.open({ ...server, selection }));
        if (place.isMainStore && isFile && selection.hasAllDatabases) selection.includeMainStore();
        if (place.isMainStore && !isFile && (await hasKeys(place, options.prefix)))
          report.note(
            `memdb: ${place.text} is not compared, since Redis has no such store. Compare an export for that`,
          );
        const nowMs = (): number => io.nowMs();
        let [count, changing] = [0, 0];
        report.beginList('differences');
        const comparing: Omit<CompareOptions, 'source'> = {
          client,
          selection,
          call: callOfCluster(client, context),
          skipsOtherTypes: options.skipOtherTypes === true,
          timeoutMs: options.timeout ?? TIMEOUT_MS,
          nowMs,
          pause: (milliseconds) => io.pause(milliseconds),
          onProgress: (compared) => showProgress(`${countWithNoun(compared, 'key')} so far`),
          onDifference: (subject, difference, isChanging) => {
            count++;
            changing += Number(isChanging);
            if (typeof subject === 'string')
              return report.listItem({ subject, difference }, `${subject}: ${difference}\n`);
            const { database: stored, name } =
              'space' in subject ? { database: 0, name: subject.key } : placeOf(subject);
            const { isMainStore, number, document } = place.at(stored);
            const names = Object.entries({ space: 'space' in subject ? subject.space : undefined, key: name }).filter(
              (pair): pair is [string, Uint8Array] => pair[1] !== undefined,
            );
            const shown = names.map(([noun, bytes]) => `${noun} ${showValue(bytes, Number.POSITIVE_INFINITY)}`);
            const fields = Object.assign({}, ...names.map(([noun, bytes]) => bytesField(noun, bytes)));
            const text = `${isMainStore ? 'main store' : `database ${number}`}, ${shown.join(', ')}: ${isChanging ? 'it keeps changing; ' : ''}${difference}\n`;
            report.listItem({ ...document, ...fields, difference, changing: isChanging }, text);
          },
        };
        const compared: Contents = await (source === undefined
          ? compareFile(
              comparing,
              readFile(io.readChunks(path), {
                path,
                encoding: options.encoding,
                nowMs,
                keyPrefix: keyPrefixOfClient(client),
                selection,
                reread: io.isFile(path) ? () => io.readChunks(path) : undefined,
                onNote: (text) => report.note(`memdb: ${text}`),
              }),
            )
          : compareKeys({ ...comparing, source }).then((keys) => ({ keys })));
        const extras = new ExtraCounts().add(compared).document();
        report.endList({ count, changing, keys: compared.keys, ...extras, complete: true });
        const advice =
          changing === 0 ? '' : `; ${changing} kept changing, so compare again when the writers stand still`;
        const found = count === 0 ? 'no difference' : countWithNoun(count, 'difference');
        report.result({}, `${contentsText(compared, '0 keys')} of the source compared: ${found}${advice}\n`);
        if (count > 0) context.exitCode = ExitCode.notFound;
      });
    },
  );
}
