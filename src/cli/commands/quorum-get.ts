import type { QuorumGetResult, ReplicaResponse, Stamp } from '@memdb/client';
import { type Command, InvalidArgumentError } from 'commander';
import { ExitCode } from '../../terminal/cli-error.js';
import type { JsonValue } from '../../terminal/json-value.js';
import { textTable } from '../../terminal/text-table.js';
import { bytesField, expiryRow, showValue, valueFields } from '../../terminal/value-text.js';
import { addDataOptions, callOptions, type DataOptions, withClient } from '../cluster/connection.js';
import type { CliContext } from '../context/cli-context.js';

type RequiredReplies = 'quorum' | 'all' | number;

interface QuorumGetOptions extends DataOptions {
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
  addDataOptions(command).action(async (key: string, options: QuorumGetOptions) => {
    await withClient(context, options, async (client) => {
      const result = await client.quorumGet(key, { ...callOptions(options), replies: options.replies });
      if (result.bytes === undefined) context.exitCode = ExitCode.notFound;
      context.report.result(quorumResultJson(key, result), quorumResultTable(result));
    });
  });
}

function quorumResultJson(key: string, result: QuorumGetResult): JsonValue {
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
