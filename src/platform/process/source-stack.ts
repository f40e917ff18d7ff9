import { readFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { dirname, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';

/** Matches a position in a stack trace: one of our files, with line and column, both from 1. */
const STACK_POSITION_PATTERN = /(file:\/\/\/[^\s()]+\.c?js):(\d+):(\d+)/g;

/**
 * Maps the positions in a stack trace to the sources, for files that have a source map beside them. Reads files
 * synchronously, so it is meant for fatal errors. Never throws.
 *
 * ```ts
 * sourceMappedStackTrace(error.stack)   // ... at Store.append (/opt/memdb/src/storage/store.ts:266:18)
 * ```
 */
export function sourceMappedStackTrace(stack: string): string {
  const maps = new Map<string, SourceMap | undefined>();
  return stack.replace(STACK_POSITION_PATTERN, (text, url: string, line: string, column: string) => {
    if (!maps.has(url)) maps.set(url, readSourceMap(url));
    const entry = maps.get(url)?.findEntry(Number(line) - 1, Number(column) - 1);
    if (entry === undefined || !('originalSource' in entry)) return text;
    const source = resolve(dirname(fileURLToPath(url)), entry.originalSource);
    return `${source}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
  });
}

/** Loads the source map beside a compiled file; undefined if it is missing or unreadable. */
function readSourceMap(url: string): SourceMap | undefined {
  try {
    return new SourceMap(JSON.parse(readFileSync(`${fileURLToPath(url)}.map`, 'utf8')));
  } catch {
    return undefined;
  }
}
