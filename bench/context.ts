import { join } from 'node:path';
import type { Children } from './children.js';
import type { Options } from './options.js';
import type { MissingPeer } from './peers/peer.js';
import type { Row } from './rows/row.js';

/** What every part of a run shares. */
export interface Context {
  readonly children: Children;
  readonly options: Options;
  readonly rows: Row[];
  /** Lines of information that belong to no row. */
  readonly notes: string[];
  readonly missing: MissingPeer[];
  /** Says on standard error what is going on: standard output carries results only. */
  progress(text: string): void;
}

/** Records, once, that a peer is not installed. */
export function skip(context: Context, name: string, install: string): void {
  if (context.missing.some((peer) => peer.name === name)) return;
  context.missing.push({ name, install });
  context.progress(`skipped: ${name} is not installed (${install})`);
}

/** Runs a part or a row. If it fails, the report and the exit code say so, and a run of minutes goes on with the next one. */
export async function attempt(context: Context, name: string, measure: () => Promise<void>): Promise<void> {
  try {
    await measure();
  } catch (error) {
    const line = `failed: ${name}: ${error instanceof Error ? error.message : String(error)}`;
    context.notes.push(line);
    context.progress(line);
    process.exitCode = 1;
    await context.children.killAll();
  }
}

/** Where the profiles of one row go, if any are wanted. */
export function profileFolder({ options }: Context, row: string): string | undefined {
  return options.profileDirectory === undefined ? undefined : join(options.profileDirectory, row);
}
