/** The exit codes of `memdb`. Scripts rely on the numbers. */
export const ExitCode = {
  done: 0,
  failed: 1,
  usage: 2,
  /** The key does not exist, or the comparison of a compare-and-set failed. */
  notFound: 3,
  unreachable: 4,
  outcomeUnknown: 5,
  /** EX_SOFTWARE of sysexits(3): the node's disk failed, its memory is damaged, or an invariant broke. */
  fatal: 70,
  /** EX_CONFIG: the cluster has gone on without this node, so starting it again is of no use. */
  removed: 78,
} as const;
export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode];

/** A failure of a command, with a message for people and a code for scripts. */
export class CliError extends Error {
  /** The error code for scripts: a stable name in kebab-case. */
  readonly code: string;
  readonly exitCode: ExitCode;

  constructor(code: string, exitCode: ExitCode, message: string, cause?: unknown) {
    super(message, { cause });
    this.name = 'CliError';
    this.code = code;
    this.exitCode = exitCode;
  }
}

/** The message of anything that was thrown. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
