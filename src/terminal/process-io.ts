import { resolve } from 'node:path';
import { systemErrorCode } from '../platform/disk/disk-error.js';
import { isDirectory, isFile, readFileChunks, readWholeFile } from '../platform/disk/file-calls.js';
import { FileDisk } from '../platform/disk/file-disk.js';
import { canResolve } from '../platform/network/can-resolve.js';
import { SystemClock, SystemTimers } from '../platform/process/system-time.js';
import { CliError, ExitCode, messageOf } from './cli-error.js';
import type { CliIo } from './cli-io.js';

/** The `CliIo` of the real process, with an additional method to exit. */
export interface ProcessIo extends CliIo {
  /** Exits once standard output and standard error are flushed. */
  end(code: number): void;
}

/** Creates the `CliIo` that uses the standard streams, environment and files of the real process. */
export function processIo(): ProcessIo {
  // The reader of the output may close the pipe (`| head`). Then nothing is left to do.
  process.stdout.on('error', (error) => {
    if (systemErrorCode(error) === 'EPIPE') process.exit(ExitCode.failed);
    process.stderr.write(`memdb: the output could not be written: ${error.message}\n`, () =>
      process.exit(ExitCode.failed),
    );
  });
  // A node keeps running when its terminal is closed or the disk with its log output is full.
  process.stderr.on('error', () => {});
  const clock = new SystemClock();
  const timers = new SystemTimers();
  const readFile = (path: string): Uint8Array => {
    try {
      return readWholeFile(resolve(path));
    } catch (error) {
      throw unreadableFileError(path, error);
    }
  };
  return {
    environment: process.env,
    outputIsTerminal: process.stdout.isTTY === true,
    inputIsTerminal: process.stdin.isTTY === true,
    readLine,
    readLines,
    writeOutput: (data) => void process.stdout.write(data),
    nowMs: () => clock.wallMs(),
    pause: (milliseconds) => new Promise((resolve) => timers.start(milliseconds, resolve)),
    canResolve,
    isDirectory: (path) => isDirectory(resolve(path)),
    isFile: (path) => path !== '-' && !path.startsWith('/dev/') && isFile(resolve(path)),
    openDirectory: (path) => new FileDisk(resolve(path)),
    outputDrained: () =>
      new Promise((resolve) => {
        if (process.stdout.writableNeedDrain) process.stdout.once('drain', resolve);
        else resolve();
      }),
    writeError: (text) => void process.stderr.write(text),
    readInput,
    readChunks: async function* (path) {
      try {
        yield* path === '-' ? process.stdin : readFileChunks(resolve(path));
      } catch (error) {
        // Only errors of the file arrive here; those of the consumer do not enter the generator.
        throw unreadableFileError(path, error);
      }
    },
    readFile,
    readFileIfExists: (path) => {
      try {
        return readFile(path);
      } catch (error) {
        if (error instanceof CliError && systemErrorCode(error.cause) === 'ENOENT') return undefined;
        throw error;
      }
    },
    end: (code) => {
      process.stdout.write('', () => process.stderr.write('', () => process.exit(code)));
    },
  };
}

/** Reads one line from standard input. Returns '' if the input ends first. */
async function readLine(): Promise<string> {
  const { createInterface } = await import('node:readline/promises');
  const lines = createInterface({ input: process.stdin });
  for await (const line of lines) {
    lines.close();
    return line;
  }
  return '';
}

async function* readLines(
  prompt: string,
  completer: (line: string) => [string[], string],
): AsyncGenerator<string, void, undefined> {
  const { createInterface } = await import('node:readline/promises');
  const isTerminal = process.stdin.isTTY === true;
  const input = process.stdin;
  const lines = createInterface(
    isTerminal ? { input, output: process.stdout, terminal: true, prompt, completer } : { input, terminal: false },
  );
  lines.on('SIGINT', () => lines.close());
  if (isTerminal) lines.prompt();
  for await (const line of lines) {
    yield line;
    if (isTerminal) lines.prompt();
  }
}

async function readInput(bytesMax: number): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  let total = 0;
  for await (const chunk of process.stdin) {
    const bytes = chunk as Uint8Array;
    total += bytes.length;
    if (total > bytesMax) {
      throw new CliError('value-too-large', ExitCode.failed, `standard input holds more than ${bytesMax} bytes`);
    }
    chunks.push(bytes);
  }
  return Buffer.concat(chunks);
}

const reasonByErrorCode: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file',
  EACCES: 'permission denied',
  EISDIR: 'it is a directory',
  ENOTDIR: 'part of the path is not a directory',
};

function unreadableFileError(path: string, error: unknown): CliError {
  const reason = reasonByErrorCode[systemErrorCode(error)] ?? messageOf(error);
  return new CliError('file-unreadable', ExitCode.failed, `cannot read ${path}: ${reason}`, error);
}
