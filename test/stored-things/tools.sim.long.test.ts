import test from 'ava';
import { Bench, type Row, rowsOf } from './bench.js';
import { MARK, THINGS } from './things.js';
import { type Cell, extras, Facts, plural, TOOLS, TOOLS_FOR_ONE, WHOLE_RESTORE } from './tools.js';

/** Each kind of stored thing against each tool. A cell checks the data, the figures that are printed, and the exit code. */

/** Whether a text has these parts in their order. A number must be whole. */
function has(text: string, says: Cell['says']): boolean {
  const patterns = says
    .flatMap((part) => part || [])
    .map((part) => `${/^\d/.test(part) ? '(?<!\\d)' : ''}${RegExp.escape(part)}${/\d$/.test(part) ? '(?!\\d)' : ''}`);
  return new RegExp(patterns.join('.*'), 's').test(text);
}

/** Runs a command that concerns the `chosen` rows, and returns what is wrong. */
async function faultsOf(bench: Bench, cell: Cell, chosen: readonly Row[]): Promise<string[]> {
  const { run, from, to = from, code = 0, says, exported = '', isCopied } = cell;
  if (/^(import|compare)/.test(run)) await bench.export(exported);
  await bench.bring(from);
  const result = await bench.memdb(run);
  await bench.findMovedDatabases();
  const faults = [
    !has(result.text, says) && `does not say ${JSON.stringify(says.filter(Boolean))}`,
    result.code !== code && `exits with ${result.code}`,
    !(await bench.hasNeighbour()) && 'changes the neighbour',
  ].flatMap((fault) => fault || []);
  for (const row of [...chosen, ...bench.rows.filter((other) => !chosen.includes(other)).slice(0, 1)]) {
    const state = chosen.includes(row) ? to : from;
    if (!(await bench.isIn(row, state))) faults.push(`does not leave the ${row.title} ${state}`);
    if (isCopied && chosen.includes(row) && !(await bench.hasCopy(row))) faults.push(`miscopies the ${row.title}`);
  }
  return faults.length === 0 ? [] : [`memdb ${run} ${faults.join(', and ')}. It says:\n${result.text}`];
}

/** Rows with the same store and counts share a cluster and its commands, which keeps the table quick. */
const GROUPS = Map.groupBy(Object.entries(THINGS), ([, { store, counts, isInOtherDatabase }]) =>
  JSON.stringify([store, counts, isInOtherDatabase]),
);

for (const things of GROUPS.values()) {
  test.serial(`every tool counts, keeps and restores: ${things.map(([title]) => title).join(', ')}`, async (t) => {
    const bench = new Bench(rowsOf(things));
    const { rows } = bench;
    const [it, one] = [new Facts(rows[0].thing, rows.length), new Facts(rows[0].thing, 1)];
    await bench.prepare();
    for (const { title, seen } of rows)
      for (const other of [seen.changed, seen.lost]) t.notDeepEqual(seen.intact, other, title);
    const faults: string[] = [];
    const check = async (tool: string, cell: Cell | false, chosen = rows, on = bench): Promise<void> => {
      if (cell !== false) faults.push(...(await faultsOf(on, cell, chosen)).map((fault) => `${tool}: ${fault}`));
    };
    for (const [tool, cellOf] of Object.entries(TOOLS_FOR_ONE))
      for (const row of rows) await check(tool, cellOf(one, row.name), [row]);
    for (const [tool, cellOf] of Object.entries(TOOLS)) await check(tool, cellOf(it));

    t.true(it.exported + it.libraries + it.jobs + it.receipts === 0 || bench.isOnDisk(MARK));
    await check('compact after a deletion', { ...(TOOLS.compact(it) as Cell), from: 'lost' });
    t.false(bench.isOnDisk(MARK));

    const says = [
      plural(it.keys + bench.neighbourKeys, 'key'),
      it.counters > 0 && plural(it.counters, 'counter'),
      'restored',
      ...extras(it),
    ];
    await check(
      'a whole restore',
      { run: WHOLE_RESTORE, from: 'lost', to: 'intact', says },
      rows,
      bench.inEmptyCluster(),
    );

    if (it.store !== 'cluster') {
      await check('a removal', { run: 'app remove shop --yes', from: 'intact', to: 'lost', says: ['shop is removed'] });
      await bench.endRemoval();
      await check('a restore after a removal', TOOLS.restore(it));
    }
    t.is(faults.join('\n'), '');
  });
}
