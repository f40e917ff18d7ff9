import { join } from 'node:path';
import type { Children } from './children.js';
import { type Choices, chosen } from './choices.js';
import type { Row } from './rows/row.js';

export interface Options {
  readonly parts: readonly string[];
  /** Measured rounds of each side, in alternation. */
  readonly rounds: number;
  /** Length of one round. */
  readonly seconds: number;
  /** The rows that were asked for. */
  readonly choices: Choices;
  /** Load before the first round, if not as long as the part has it. */
  readonly warmSeconds: number | undefined;
  /** Length of the steady load of `queues`, and of each load of `alarms`. */
  readonly minutes: number;
  /** How many keys `atomic`, `backup`, `import`, `scale` and `sizing` store, if not their own number. */
  readonly keys: number | undefined;
  /** The memory of a machine in `sizing` and `machines`. */
  readonly memoryBytes: number;
  /** Another MemDB to compare this one with: a built checkout or an installed package. */
  readonly otherCheckout: string | undefined;
  /** Where the results go as JSON. */
  readonly jsonFile: string | undefined;
  /** Where the ratios go as an SVG image. */
  readonly chartFile: string | undefined;
  /** Where servers keep their files; rows that sync need a real disk here. */
  readonly directory: string;
  /** Where V8 profiles of the MemDB servers go. */
  readonly profileDirectory: string | undefined;
}

/** What `npm run bench` can be asked for. */
export interface Part {
  readonly about: string;
  readonly choices?: Choices;
  readonly takesOther?: boolean;
  measure(context: Context): Promise<void>;
}

/** The name of the peer that `--other` adds. */
export const OTHER = 'other checkout';

/** What every part of a run shares. */
export interface Context {
  readonly children: Children;
  readonly options: Options;
  readonly rows: Row[];
  /** Lines of information that belong to no row. */
  readonly notes: string[];
  /** An SVG image for `--chart`, if a part draws its own. */
  chart?: string;
  /** Says on standard error what is going on: standard output carries results only. */
  progress(text: string): void;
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

/** A part that consists of independent loads, by the names that `--loads` takes. */
export function partOfLoads(about: string, loads: Readonly<Record<string, Part['measure']>>): Part {
  const choices = { loads: Object.keys(loads) };
  const measure = async (context: Context): Promise<void> => {
    for (const name of chosen(context.options.choices, choices, 'loads')) {
      context.progress(name);
      await attempt(context, name, () => loads[name](context));
    }
  };
  return { about, choices, takesOther: true, measure };
}
