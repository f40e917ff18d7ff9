import type { KeyExplanation, OwnerConsensus, OwnerVersion } from '@memdb/client';
import { storedKeyOf } from '@memdb/client/tools';
import type { Command } from 'commander';
import { isAtomicDatabase } from '../../model/database-prefix.js';
import { ExitCode } from '../../terminal/cli-error.js';
import type { JsonValue } from '../../terminal/json-value.js';
import { textTable } from '../../terminal/text-table.js';
import { bytesField, expiryRow, showValue } from '../../terminal/value-text.js';
import { addDataOptions, callOptions, withClient } from '../cluster/connection.js';
import { noteKeyElsewhere } from '../cluster/other-places.js';
import { type Place, type PlaceOptions, withPlace } from '../cluster/place.js';
import { readKey } from '../cluster/read-value.js';
import type { CliContext } from '../context/cli-context.js';
import { addPlaceOptions } from './database-option.js';

/** `memdb explain KEY`: where a key is, what each replica holds, and why one version wins. */
export function registerExplain(program: Command, context: CliContext): void {
  const command = program
    .command('explain')
    .description('print where a key is, which version each replica holds, and why one of them wins')
    .argument('<key>');
  addDataOptions(addPlaceOptions(command)).action(async (key: string, options: PlaceOptions) => {
    await withPlace(context, options, async (place) => {
      const { bytes, stamp, expiresAt, owners, ...facts } = await explainKey(context, place, key, options);
      const found = bytes !== undefined || facts.collection !== undefined;
      if (!found) context.exitCode = ExitCode.notFound;
      const document = {
        key,
        ...facts,
        found,
        ...bytesField('value', bytes),
        expiresAt: found ? (expiresAt?.toISOString() ?? null) : undefined,
        stamp: { ...stamp },
        owners: owners.map(replicaDocument),
        ...(!found && (await noteKeyElsewhere(context, place, key))),
      };
      const rows = [
        ['value', contentText(bytes, facts.collection) ?? '(absent)'],
        ...expiryRow(expiresAt),
        ['partition', `${facts.partition}, hash ${facts.hash.toString(16).padStart(8, '0')}, epoch ${facts.epoch}`],
        ...owners.map((replica) => [`${replica.place}. node ${replica.node}`, replicaText(replica)]),
      ];
      context.report.result(document, `${textTable(rows)}\n${facts.why}\n`);
    });
  });
}

/** A key of an atomic database has its own value, and the replicas and versions of that database. */
async function explainKey(
  context: CliContext,
  place: Place,
  key: string,
  options: PlaceOptions,
): Promise<KeyExplanation> {
  const { client, database } = place;
  const [stored, call] = [storedKeyOf({ database, name: Buffer.from(key) }), callOptions(options)];
  if (!isAtomicDatabase(database)) return client.explain(stored, call);
  const held = await readKey(place, key, call);
  const {
    collection: _type,
    expiresAt: _expiry,
    ...root
  } = await withClient(context, { ...options, ignoresKeyPrefix: true }, (plain) => plain.explain(stored, call));
  return {
    ...root,
    ...('elements' in held ? { collection: held.type } : { bytes: held.bytes }),
    ...(held.expiresAt && { expiresAt: held.expiresAt }),
    why: `All of ${place.text} is replicated as one key, and the versions above are those of that key. ${root.why}`,
  };
}

function replicaDocument({ node, place, holds, stamp, bytes, collection, error, consensus }: OwnerVersion): JsonValue {
  return {
    node,
    place,
    holds,
    stamp: stamp && { ...stamp },
    ...bytesField('value', bytes),
    collection,
    consensus: consensus && consensusDocument(consensus),
    error: error?.code,
  };
}

function consensusDocument({ promised, accepted, isVote }: OwnerConsensus): JsonValue {
  return { promised: { ...promised }, accepted: accepted === undefined ? null : { ...accepted }, isVote };
}

function contentText(bytes: Uint8Array | undefined, collection: string | undefined): string | undefined {
  return collection === undefined ? bytes && showValue(bytes) : `(a collection: ${collection})`;
}

function replicaText({ holds, stamp, bytes, collection, error, consensus }: OwnerVersion): string {
  if (stamp === undefined) return error === undefined ? 'no answer' : `no answer: ${error.message}`;
  const rounds = consensus === undefined ? '' : `; ${consensusText(consensus)}`;
  if (holds === 'nothing') return `nothing${rounds}`;
  const value = contentText(bytes, collection) ?? '(deleted)';
  return `${holds}: ${value}, stamped ${stamp.counter} by node ${stamp.node}${rounds}`;
}

/** Formats a replica's Paxos state for display. A ballot is written as counter/node/generation. */
function consensusText({ promised, accepted, isVote }: OwnerConsensus): string {
  const vote = isVote ? '' : ', which is no vote';
  const had = accepted === undefined ? 'accepted nothing' : `accepted ballot ${ballotText(accepted)}${vote}`;
  return `${had}, promised ${ballotText(promised)}`;
}

function ballotText({ counter, node, generation }: OwnerConsensus['promised']): string {
  return `${counter}/${node}/${generation}`;
}
