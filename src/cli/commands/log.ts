import { basename, dirname, join } from 'node:path';
import { collectionTypeName, viewOf } from '@memdb/protocol';
import type { Command } from 'commander';
import { INCOMPLETE_FILE } from '../../backup/backup-manifest.js';
import { History } from '../../backup/history/history.js';
import { withLocalBackup } from '../../backup/history/read-restore-point.js';
import { segmentsOf } from '../../backup/local-backup.js';
import { damageIn } from '../../backup/verify-backup.js';
import { decrypt } from '../../model/file-cipher.js';
import { CHILD_COUNT_BYTES, contentsOffset, PAGE_NAME_BYTES, readSummary } from '../../model/page.js';
import { isCompressedImage } from '../../platform/disk/compressed-image.js';
import { expandFile } from '../../platform/disk/expand-file.js';
import { DiskError } from '../../ports/disk.js';
import { storedFileAt, withoutSuffix } from '../../storage/encryption/stored-files.js';
import { decodeEndNote, END_NOTE_NAME, endNoteReason } from '../../storage/log/end-note.js';
import { segmentIdOf } from '../../storage/log/segment-header.js';
import {
  type DescribedRecord,
  dumpSegment,
  type SegmentReport,
  verifySegment,
} from '../../storage/recovery/log-inspect.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { JsonObject, JsonValue } from '../../terminal/json-value.js';
import { shellWord } from '../../terminal/text-table.js';
import { bytesField, showValue } from '../../terminal/value-text.js';
import type { CliContext } from '../context/cli-context.js';
import { openTarget, readOptionsOf } from './backup-target.js';
import { encryptionKeysOf, type KeyFileOptions, keyFileOption } from './key-file-option.js';

/** `memdb log verify FILE|DIR`, `memdb log dump FILE`: reads a segment file, whether or not its node runs. */
export function registerLogCommand(program: Command, context: CliContext): void {
  const log = program.command('log').description('read a segment file of a data directory');
  log
    .command('verify')
    .description('check every checksum; exits with 1 when something that was durable is damaged')
    .argument('<file>', 'a segment file, or the directory of a backup')
    .addOption(keyFileOption())
    .action(async (file: string, options: KeyFileOptions) => {
      if (context.io.isDirectory(file)) {
        await verifyDirectory(file, context);
        return;
      }
      const { bytes, compressed } = readSegment(file, options, context);
      const report = withEndNote(verifySegment(bytes, compressed), file, context);
      context.report.result(verifyReportJson(file, report), `${verifyReportText(file, report)}\n`);
      setExitCodeIfDamaged(report, context);
    });
  log
    .command('dump')
    .description('print every record: offset, LSN, kind, stamp, key and value')
    .argument('<file>')
    .addOption(keyFileOption())
    .action((file: string, options: KeyFileOptions) => {
      const { bytes, compressed } = readSegment(file, options, context);
      const report = withEndNote(verifySegment(bytes, compressed), file, context);
      const records = [...dumpSegment(bytes)];
      const lines = records.map(recordLine);
      if (report.problem !== undefined) lines.push(problemText(file, report));
      const document = { ...verifyReportJson(file, report), records: records.map(recordDocument) };
      context.report.result(document, lines.map((line) => `${line}\n`).join(''));
      setExitCodeIfDamaged(report, context);
    });
}

/** Checks the newest backup in a directory. */
async function verifyDirectory(directory: string, context: CliContext): Promise<void> {
  const history = await History.require(await openTarget(directory, {}, context));
  const manifest = await history.choose(undefined);
  if (manifest.recipients.length > 0) {
    const message = `${directory} is encrypted; check it with \`memdb backups --verify --from ${shellWord(directory)}\``;
    throw new CliError('identity-needed', ExitCode.failed, message);
  }
  const interrupted = history.target.disk?.exists(INCOMPLETE_FILE) === true;
  const check = await withLocalBackup(history, manifest, await readOptionsOf(undefined, context), async (backup) => {
    const all = segmentsOf(backup);
    let [bytes, records] = [0, 0];
    for (const segment of all) {
      bytes += segment.bytes;
      if (segment.damage === undefined)
        records += verifySegment(backup.disk.read(segment.file).subarray(0, segment.bytes)).records;
    }
    await history.verifyCopy(manifest.id);
    const copies = [...history.damagedCopies].map(([file, reason]) => ({ file, offset: 0, reason }));
    return { segments: all.length, bytes, records, damage: [...damageIn(backup.manifest), ...copies] };
  });
  const lines = check.damage.map(
    ({ file, offset, reason }) => `  DAMAGED: ${directory}/${file}, offset ${offset}: ${reason}`,
  );
  if (lines.length === 0) lines.push('  sound');
  if (interrupted) lines.push('  A later backup did not come to its end; this is the one before. Run it again.');
  const { segments, bytes, records } = check;
  const head = `${directory}: backup begun ${manifest.begun}: ${records} records in ${segments} segments, ${bytes} bytes`;
  const damage = check.damage.map((place) => ({ ...place }));
  const nodes = manifest.nodes.map(({ number, node, lastLsn }) => ({ number, id: node, lastLsn }));
  const { begun } = manifest;
  const document = {
    directory,
    valid: damage.length === 0,
    begun,
    nodes,
    segments,
    bytes,
    records,
    interrupted,
    damage,
  };
  context.report.result(document, `${[head, ...lines].join('\n')}\n`);
  if (damage.length > 0) context.exitCode = ExitCode.failed;
}

/** Reads a segment file, and decrypts and decompresses it if necessary. */
function readSegment(
  file: string,
  options: KeyFileOptions,
  { io }: CliContext,
): { readonly bytes: Uint8Array; readonly compressed: boolean } {
  const bytes = io.readFile(file);
  const { key } = storedFileAt(file, encryptionKeysOf(options, io));
  if (key !== undefined) decrypt(key, bytes, 0);
  if (!isCompressedImage(bytes)) return { bytes, compressed: false };
  try {
    return { bytes: expandFile(file, bytes), compressed: true };
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    throw new CliError(error.kind === 'damaged' ? 'damaged' : 'no-codec', ExitCode.failed, error.message, error);
  }
}

/** A file in a node's log is damaged too if its records end earlier than the note beside it says. */
function withEndNote(report: SegmentReport, file: string, context: CliContext): SegmentReport {
  const note = context.io.readFileIfExists(join(dirname(file), END_NOTE_NAME));
  const end = note && decodeEndNote(note);
  if (end === undefined || end.segment !== segmentIdOf(withoutSuffix(basename(file)))) return report;
  if (report.problem?.kind === 'damage' || report.bytes >= end.offset) return report;
  return { ...report, problem: { kind: 'damage', offset: report.bytes, reason: endNoteReason(end) } };
}

function setExitCodeIfDamaged(report: SegmentReport, context: CliContext): void {
  if (report.problem?.kind === 'damage') context.exitCode = ExitCode.failed;
}

function verifyReportJson(file: string, report: SegmentReport): JsonObject {
  const { header, problem, records, ...counts } = report;
  return {
    file,
    valid: problem?.kind !== 'damage',
    header: header === undefined ? null : { ...header },
    recordCount: records,
    ...counts,
    problem: problem === undefined ? null : { ...problem },
  };
}

function verifyReportText(file: string, report: SegmentReport): string {
  const { header, records, batches, bytes, firstLsn, lastLsn } = report;
  if (header === undefined && report.problem === undefined) return `${file}: prepared, not used yet`;
  const lines: string[] = [];
  if (header !== undefined) {
    const range = records === 0 ? '' : `, LSN ${firstLsn} to ${lastLsn}`;
    const size = `${bytes} of ${header.capacity} bytes`;
    lines.push(`${file}: segment ${header.id}, generation ${header.generation}: ${records} records${range}`);
    lines.push(`  in ${batches} batches, ${size}`);
  }
  lines.push(report.problem === undefined ? '  sound' : problemText(file, report));
  return lines.join('\n');
}

function problemText(file: string, report: SegmentReport): string {
  const { problem } = report;
  if (problem === undefined) return '';
  if (problem.kind === 'torn-tail') {
    return `  torn tail at offset ${problem.offset}: ${problem.reason}. A crash, or a node that writes right now, leaves this; the next start cuts it.`;
  }
  return `  DAMAGED: ${file}, offset ${problem.offset}: ${problem.reason}`;
}

function recordDocument(record: DescribedRecord): JsonValue {
  const { key, value, proven, counter, node, offset, bytes, kind, lsn, expiresAtMs, serial } = record;
  const place = { offset, bytes, kind, lsn };
  if (record.kind === 'batch') return { ...place, proven: proven === undefined ? null : { ...proven } };
  if (record.kind === 'page')
    return { ...place, page: pageName(key), children: childNames(value), bodyBytes: value.length };
  return {
    ...place,
    stamp: { counter, node },
    ...bytesField('key', key),
    ...(hasValue(record) && bytesField('value', value)),
    root: serial?.hasRoot ? { collection: collectionOfRoot(record) ?? null, children: childNames(value) } : undefined,
    expiresAtMs,
    serial: serial && {
      accepted: { ...serial.accepted },
      promised: { ...serial.promised },
      base: serial.base && { ...serial.base.stamp },
    },
    ...(record.kind === 'meta' ? { valueBase64: Buffer.from(value).toString('base64') } : {}),
  };
}

function recordLine(record: DescribedRecord): string {
  const place = `${String(record.offset).padStart(10)} ${String(record.lsn).padStart(10)} ${record.kind.padEnd(9)}`;
  if (record.kind === 'batch') {
    const { proven } = record;
    return `${place} durable before it: ${proven === undefined ? 'unknown' : `segment ${proven.segment}, offset ${proven.offset}`}`;
  }
  if (record.kind === 'page')
    return `${place} ${pageName(record.key)} (${record.value.length} bytes, ${childNames(record.value).length} children)`;
  const key = showValue(record.key, 60);
  if (record.kind === 'meta') return `${place} ${key} (${record.value.length} bytes)`;
  const collection = collectionOfRoot(record);
  const shown = hasValue(record)
    ? showValue(record.value, 60)
    : collection && `(${collection.type}, ${collection.bytes} bytes)`;
  const value = shown === undefined ? '' : ` = ${shown}`;
  const expires = record.expiresAtMs === undefined ? '' : ` until ${new Date(record.expiresAtMs).toISOString()}`;
  return `${place} ${record.counter}/${record.node} ${key}${value}${expires}`;
}

/** Whether the record holds a string. */
function hasValue({ kind, serial }: DescribedRecord): boolean {
  return serial === undefined ? kind === 'value' : serial.hasValue && !serial.hasRoot;
}

/** Undefined for a string, and for the root of a deleted key. */
function collectionOfRoot({ serial, value }: DescribedRecord): { type: string; bytes: number } | undefined {
  if (serial?.hasRoot !== true || !serial.hasValue) return undefined;
  const view = viewOf(value);
  const { type, bytes } = readSummary(view, contentsOffset(view, 0));
  return { type: collectionTypeName(type) ?? `type ${type}`, bytes };
}

/** The name of a page at the start of `bytes`, as "node/restart count/sequence number". */
function pageName(bytes: Uint8Array): string {
  const name = Buffer.from(bytes.subarray(0, PAGE_NAME_BYTES));
  return `${name.readUInt16LE(0)}/${name.readUInt32LE(2)}/${name.readUIntLE(6, 6)}`;
}

/** The names of the pages that a page or root refers to. */
function childNames(body: Uint8Array): string[] {
  const names: string[] = [];
  const end = contentsOffset(viewOf(body), 0);
  for (let at = CHILD_COUNT_BYTES; at < end; at += PAGE_NAME_BYTES) names.push(pageName(body.subarray(at)));
  return names;
}
