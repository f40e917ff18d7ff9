import { type CommandWords, databaseKeyPrefix } from '@memdb/protocol';
import type { Calls } from '../calls/calls.js';
import { executeOperation, queryRequest, readStepReply, type StepReply } from '../calls/commands.js';
import { expiryOf } from '../calls/settings.js';
import type { CasOptions, OperationOptions, Value } from '../options.js';
import { bytesOf } from '../request/text.js';

/** A Redis command with its keys. */
export type Words = readonly Value[];

/** Sends commands to the one stored key of an atomic database. Those of one call run in one step. */
export class RootKey {
  readonly calls: Calls;
  readonly bytes: Uint8Array;

  constructor(database: number, calls: Calls) {
    this.calls = calls;
    this.bytes = databaseKeyPrefix(database);
  }

  query(commands: readonly Words[], options: OperationOptions | undefined): Promise<StepReply> {
    return this.calls.prepared(queryRequest(this.bytes, encoded(commands), readStepReply), options);
  }

  /** `isConditional`: see `SerialOperation`. */
  execute(
    commands: readonly Words[],
    options: OperationOptions | undefined,
    isConditional = false,
  ): Promise<StepReply> {
    const operation = { ...executeOperation(this.bytes, encoded(commands)), isConditional };
    return this.calls.serial(operation, options, readStepReply);
  }

  /** Returns a function for the pages of one scan. They fail if the cluster is reset after the first. */
  createSeries(options: OperationOptions | undefined): (command: Words) => Promise<StepReply> {
    const send = this.calls.createSeriesSender(options);
    return (command) => send(queryRequest(this.bytes, encoded([command]), readStepReply));
  }
}

function encoded(commands: readonly Words[]): CommandWords[] {
  return commands.map((words) => words.map(bytesOf));
}

/** The options of `SET` for an expiry. Throws MemDbError for an invalid one. */
export function expiryWords(options: CasOptions | undefined): Words {
  const { ttlMs, expiresAtMs } = expiryOf(options);
  if (ttlMs !== 0) return ['px', `${ttlMs}`];
  return expiresAtMs === 0 ? [] : ['pxat', `${expiresAtMs}`];
}
