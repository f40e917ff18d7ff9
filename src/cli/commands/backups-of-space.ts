import { keyPrefixOf } from '@memdb/protocol';
import { BackupContents } from '../../backup/contents/backup-contents.js';
import type { KeyCounts } from '../../backup/contents/key-counter.js';
import { RestorePart } from '../../backup/contents/restore-part.js';
import type { History } from '../../backup/history/history.js';
import { type ReadOptions, withLocalBackup } from '../../backup/history/read-restore-point.js';
import type { RestorePoint } from '../../backup/history/restore-point.js';
import { sideOf } from '../../backup/history/sides.js';
import { quoteText } from '../../model/control-characters.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { CliContext } from '../context/cli-context.js';
import { byteProgress, readOptionsOf, requireApplication, type SourceOptions, timeText } from './backup-target.js';

/** What a space has, or why a restore point shows nothing. */
type Finding = Pick<KeyCounts, 'keys' | 'extras'> | 'absent' | 'unknown';

/** These concern one restore point, and not the others. */
const ERRORS_OF_ONE = ['no-restore-point', 'wrong-identity'];

/**
 * `memdb backups --space NAME`. No manifest names a space, so it reads each restore point whole. That takes long, so it begins with the
 * newest, and prints each row at once.
 */
export async function listSpace(
  history: History,
  space: string,
  { at, app, identity }: SourceOptions & { readonly app?: string },
  context: CliContext,
): Promise<void> {
  const { report } = context;
  const reading = await readOptionsOf(identity, context);
  const listed = await history.points();
  const sound = listed.filter((point): point is RestorePoint => !('damage' in point));
  const points = at === undefined ? listed : [await history.choose(at)];
  if (app !== undefined) requireApplication(app, sound);
  const part = new RestorePart({ space: app === undefined ? space : keyPrefixOf(app) + space });
  const idWidth = Math.max(2, `${points.at(-1)?.id}`.length);
  const rows = [];
  for (const point of points.toReversed()) {
    const finding =
      'damage' in point ? unknown(point.damage, context) : await keysIn(history, point, part, reading, context);
    if ('damage' in point) continue;
    if (rows.length === 0 && !report.json)
      report.line(null, `${'ID'.padEnd(idWidth)}  ${'COMPLETED'.padEnd(20)}  KEYS`);
    const side = sideOf(point, sound);
    const row = {
      id: point.id,
      completed: point.completed,
      side,
      found: finding === 'unknown' ? null : finding !== 'absent',
    };
    const counts = typeof finding === 'string' ? undefined : finding;
    rows.push({ ...row, keys: finding === 'unknown' ? null : (counts?.keys ?? 0), ...counts?.extras.document() });
    const shown = counts ? [counts.keys, ...counts.extras.clauses('besides')].join(', and ') : finding;
    const text = `${`${point.id}`.padEnd(idWidth)}  ${timeText(point)}  ${shown}${side === 'old' ? ' (old side)' : ''}`;
    if (!report.json) report.line(null, text);
  }
  if (context.exitCode !== ExitCode.failed && !rows.some(({ found }) => found)) {
    const advice =
      app === undefined && sound.some(({ applications }) => applications)
        ? '. For that of an application, add --app'
        : '';
    report.note(`memdb: none of these restore points has the space ${quoteText(space)}${advice}`);
    context.exitCode = ExitCode.notFound;
  }
  report.result({ target: history.target.name, application: app ?? null, space, restorePoints: rows }, '');
}

async function keysIn(
  history: History,
  point: RestorePoint,
  part: RestorePart,
  reading: ReadOptions,
  context: CliContext,
): Promise<Finding> {
  const options = {
    part,
    nowMs: () => Date.parse(point.begun),
    progressOf: (doing: string) => byteProgress(context, `restore point ${point.id}: ${doing}`),
  };
  try {
    const { counts, logs } = await withLocalBackup(
      history,
      point,
      reading,
      async (backup) => new BackupContents(backup, options),
    );
    if (counts.torn === 0 && logs.damage?.lossIn(0) === undefined) return counts.spaces === 0 ? 'absent' : counts;
    return unknown(`restore point ${point.id} is damaged; --verify --at ${point.id} says how`, context);
  } catch (error) {
    if (error instanceof CliError && ERRORS_OF_ONE.includes(error.code)) return unknown(error.message, context);
    throw error;
  }
}

function unknown(why: string, context: CliContext): Finding {
  context.report.note(`memdb: ${why}`);
  context.exitCode = ExitCode.failed;
  return 'unknown';
}
