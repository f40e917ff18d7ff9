import { readFileSync } from 'node:fs';

/** One line of cases.txt, which says what the fields mean. */
export interface Case {
  readonly line: string;
  readonly operation: string;
  readonly timeoutMs: number;
  /** The cluster's format. */
  readonly format: number;
  readonly silentAfterMs: number;
  /** The setting that is turned off, or the empty string. */
  readonly without: string;
  /** Its length differs between operations, to cover the different code paths of the hash function. */
  readonly key: string;
  readonly nodes: number;
  readonly faults: readonly string[];
  readonly result: string;
  readonly requests: readonly string[];
}

const LONG_TIMEOUT_MS = 60_000;
const SILENT_AFTER_MS = 60;

export function readCases(): Case[] {
  const text = readFileSync(new URL('../../../../test/system/conformance/cases.txt', import.meta.url), 'utf8');
  return text
    .split('\n')
    .filter((line) => line !== '' && !line.startsWith('#'))
    .map(caseOf);
}

function caseOf(line: string): Case {
  const columns = line.split('|').map((column) => column.split(' ').filter((word) => word !== ''));
  if (columns.length !== 5) throw new Error(`a case has five columns: ${line}`);
  const [[operation, word, term], [nodes], faults, result, requests] = columns;
  return {
    line: line.replace(/ +/g, ' '),
    operation,
    timeoutMs: word === 'within' ? Number(term) : LONG_TIMEOUT_MS,
    silentAfterMs: faults.includes('silence') ? SILENT_AFTER_MS : LONG_TIMEOUT_MS,
    format: word === 'format' ? Number(term) : 10,
    without: word === 'without' ? term : '',
    key: `${operation}/ü`,
    nodes: Number(nodes),
    faults,
    result: result.join(' '),
    requests,
  };
}
