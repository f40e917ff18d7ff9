import type { Client } from '@memdb/client';
import { Follower, type FollowerStatus } from '../../migrate/follow/follower.js';
import { countWithNoun, type Omissions } from '../../migrate/omissions.js';
import { RedisSource, type RedisSourceOptions } from '../../migrate/source/redis-source.js';
import type { ImportRoom } from '../../migrate/target/import-room.js';
import { showBytes } from '../../model/byte-text.js';
import { openEncryptedScratchFile } from '../../platform/disk/encrypted-scratch-file.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { StopRequest } from '../../terminal/stop-request.js';
import { callOfCluster } from '../cluster/server-call.js';
import { type CliContext, makeProgressPrinter } from '../context/cli-context.js';
import { type SourceOptions, TIMEOUT_MS } from './source-options.js';

/** With `--json` no progress is shown, but this often why the import is behind. */
const EXPLAIN_MS = 10_000;

/** `memdb import --from URL --follow`, until Ctrl-C. */
export async function runFollow(
  context: CliContext,
  client: Client,
  redis: RedisSourceOptions,
  room: ImportRoom,
  omissions: Omissions,
  options: SourceOptions & { readonly mirror?: true; readonly psync: boolean },
): Promise<void> {
  const { report } = context;
  const { onNote } = redis;
  const source = await RedisSource.open(redis);
  if (!source.hasInfo)
    onNote('without INFO, the lag is an estimate, and no fail-over of the source can be followed to another address');
  const showProgress = makeProgressPrinter(context);
  let wasInStep = false;
  let explainedAtMs = context.io.nowMs();
  const skipsOtherTypes = options.skipOtherTypes === true;
  const follower = new Follower({
    ...redis,
    ...{ client, omissions, skipsOtherTypes },
    openScratchFile: openEncryptedScratchFile,
    call: callOfCluster(client, context),
    timeoutMs: options.timeout ?? TIMEOUT_MS,
    mirrors: options.mirror === true,
    triesPsync: options.psync,
    onStatus: (status) => {
      if (status.isInStep && !wasInStep)
        onNote('in step with the source. To move: stop its writers, press Ctrl-C, and start them on MemDB');
      else if (wasInStep && !status.isInStep) onNote(withReason('fallen behind the source', status));
      else if (!report.json) showProgress(withReason(progressText(status), status));
      else if (status.hindrance !== undefined && context.io.nowMs() > explainedAtMs + EXPLAIN_MS) {
        explainedAtMs = context.io.nowMs();
        onNote(withReason('not in step', status));
      }
      wasInStep = status.isInStep;
    },
  });
  const stop = new StopRequest();
  void stop.requested.then(() => follower.stop());
  const message =
    'the import was stopped at once: writes may be missing, and keys that were about to expire stay a minute longer';
  const aborted = new Promise<never>((_, reject) =>
    stop.onRepeatedSignal(() => reject(new CliError('interrupted', ExitCode.failed, message))),
  );
  const { keys, writes, recopied, removed, isInStep } = await Promise.race([follower.run(), aborted]).finally(() =>
    stop.close(),
  );
  for (const loss of await room.losses(redis.selection.targets)) omissions.onLoss(loss);
  const clauses = [
    `${countWithNoun(keys, 'key')} copied and ${countWithNoun(writes, 'write')} applied`,
    ...(recopied === 0 ? [] : [`${recopied} copied anew`]),
    ...(removed === 0 ? [] : [`${removed} removed`]),
    ...omissions.clauses,
    isInStep ? 'in step with the source' : 'writes of the source are missing: follow it again with --mirror',
  ];
  report.result(
    { keys, writes, recopied, removed, inStep: isInStep, ...omissions.document },
    `${clauses.join('; ')}\n`,
  );
  if (!isInStep || !omissions.hasAllKeys(skipsOtherTypes)) context.exitCode = ExitCode.failed;
}

function withReason(text: string, { hindrance }: FollowerStatus): string {
  return hindrance === undefined ? text : `${text}; ${hindrance}`;
}

function progressText({ keys, writes, lagMs, waitingBytes, isInStep }: FollowerStatus): string {
  const waiting = waitingBytes === 0 ? '' : `; ${showBytes(waitingBytes)} wait`;
  if (lagMs === undefined && writes === 0)
    return keys === 0 ? 'waiting for the first keys' : `copying: ${keys} keys so far${waiting}`;
  const lag = lagMs === undefined ? '' : `, lag ${(lagMs / 1000).toFixed(1)} s`;
  return `${isInStep ? 'in step' : 'behind'}${lag}: ${keys} keys copied, ${writes} writes applied${waiting}`;
}
