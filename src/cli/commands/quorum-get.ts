import type { QuorumGetResult, ReplicaResponse, Stamp } from '@memdb/client';
import { type Command, InvalidArgumentError } from 'commander';
import { isAtomicDatabase } from '../../model/database-prefix.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { JsonObject } from '../../terminal/json-value.js';
import { textTable } from '../../terminal/text-table.js';
import { bytesField, expiryRow, showValue, valueFields } from '../../terminal/value-text.js';
import { addDataOptions, callOptions } from '../cluster/connection.js';
import { noteKeyElsewhere } from '../cluster/other-places.js';
import { type PlaceOptions, withPlace } from '../cluster/place.js';
import type { CliContext } from '../context/cli-context.js';
import { addPlaceOptions } from './database-option.js';

type RequiredReplies = 'quorum' | 'all' | number;

interface QuorumGetOptions extends PlaceOptions {
  readonly replies: RequiredReplies;
}

/** `memdb quorum-get KEY`: the newest value and what each replica answered. */
export function registerQuorumGet(program: Command, context: CliContext): void {
  const command = program
    .command('quorum-get')
    .description('print the newest value and what each replica answered')
    .argument('<key>')
    .option(
      '--replies <n>',
      'quorum, all, or how many replicas must answer',
      parseReplies,
      'quorum' as RequiredReplies,
    );
  addDataOptions(addPlaceOptions(command)).action(async (key: string, options: QuorumGetOptions) => {
    await withPlace(context, options, async (place) => {
      if (isAtomicDatabase(place.database)) {
        const message = `${place.text} is replicated as a whole, so a key has no replicas of its own: use memdb get, or memdb explain`;
        throw new CliError('not-supported', ExitCode.failed, message);
      }
      const result = await place.databaseCalls.quorumGet(key, { ...callOptions(options), replies: options.replies });
      if (result.bytes === undefined) context.exitCode = ExitCode.notFound;
      const elsewhere =
        result.bytes === undefined && (await noteKeyElsewhere(context, place, key, { command: 'memdb get' }));
      context.report.result({ ...quorumResultJson(key, result), ...elsewhere }, quorumResultTable(result));
    });
  });
}

function quorumResultJson(key: string, result: QuorumGetResult): JsonObject {
  return {
    key,
    found: result.bytes !== undefined,
    ...valueFields(result.bytes, result.expiresAt),
    stamp: { ...result.stamp },
    agreed: result.agreed,
    responses: result.responses.map(({ node, bytes, stamp, error }) => ({
      node,
      ...bytesField('value', bytes),
      ...(stamp && { found: bytes !== undefined, stamp: { ...stamp } }),
      error: error && { code: error.code, message: error.message, outcome: error.outcome },
    })),
  };
}

function quorumResultTable(result: QuorumGetResult): string {
  return textTable([
    ['value', result.bytes === undefined ? '(absent)' : showValue(result.bytes)],
    ['stamp', showStamp(result.stamp)],
    ...expiryRow(result.expiresAt),
    ['agreed', result.agreed ? 'yes' : 'no; replicas that were behind are repaired'],
    ...result.responses.map((response) => [`node ${response.node}`, showResponse(response, result)]),
  ]);
}

function showResponse(response: ReplicaResponse, result: QuorumGetResult): string {
  if (response.error !== undefined) return `${response.error.code}: ${response.error.message}`;
  if (response.stamp === undefined) return 'no answer';
  const same = response.stamp.counter === result.stamp.counter && response.stamp.node === result.stamp.node;
  if (same) return 'the same';
  const value = response.bytes === undefined ? '(absent)' : showValue(response.bytes);
  return `older: ${value} at ${showStamp(response.stamp)}`;
}

/** Formats a Lamport timestamp as counter and node number. Counter 0 means that the replica never saw the key. */
function showStamp(stamp: Stamp): string {
  return stamp.counter === 0 ? 'never written' : `${stamp.counter} by node ${stamp.node}`;
}

function parseReplies(text: string): RequiredReplies {
  if (text === 'quorum' || text === 'all') return text;
  if (!/^[1-9]\d?$/.test(text)) throw new InvalidArgumentError('Give quorum, all, or a number of replicas.');
  return Number(text);
}
