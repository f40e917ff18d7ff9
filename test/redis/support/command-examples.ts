/**
 * Commands, and the reply to the last. `R1` is a key that its command reads, `W1` the same key where it is written, and so
 * on. The last command is also a row of the table of rights. A reply is as an `EntryPoint` shows it.
 */
export const COMMAND_EXAMPLES: readonly (readonly [lines: string, last: unknown])[] = [
  ['MSET W1 ohmytext W2 mynewtext, LCS R1 R2', 'mytext'],
  [
    'MSET W1 ohmytext W2 mynewtext, LCS R1 R2 IDX MINMATCHLEN 4 WITHMATCHLEN',
    ['matches', [[[4, 7], [5, 8], 4]], 'len', 6],
  ],
  ['SADD W1 a, LCS R1 R2 LEN', '-ERR The specified keys must contain string values'],
  ['HSET W1 a 1 b 2, HGETDEL W1 FIELDS 3 a c a', ['1', null, null]],
];

export function linesOf(example: string): string[][] {
  return example.split(', ').map((line) => line.split(' '));
}

/** The last command of the first example of each command, in the words of `rights-table.ts`. */
export function commandsForRights(): string[][] {
  const last = COMMAND_EXAMPLES.map(([lines]) => linesOf(lines).at(-1) as string[]);
  const first = last.filter(([name], at) => last.findIndex(([other]) => other === name) === at);
  return first.map(([name, ...given]) => [
    name.toLowerCase(),
    ...given.map((word) => word.replace(/^([RW])\d$/, '$1')),
  ]);
}
