import { CollectionType } from '@memdb/protocol';
import test from 'ava';
import { Command } from 'commander';
import { commandsFor } from '../../src/cli/command-table.js';
import type { CliContext } from '../../src/cli/context/cli-context.js';
import { decodeRoot } from '../../src/collections/collection.js';
import { SpaceRange } from '../../src/collections/space-keys.js';
import { latin1Of } from '../../src/model/page.js';
import { RecordKind } from '../../src/model/record.js';
import { Bench, type Row, rowsOf } from './bench.js';
import { MARK, THINGS } from './things.js';
import { type Cell, Facts, TOOLS, TOOLS_FOR_ONE } from './tools.js';

/** Each kind of stored thing against each tool. A cell checks the data, the figures that are printed, and the exit code. */

const WHOLE_RESTORE = 'restore --from B --at 1 --keep-secrets';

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

    t.true(it.exported + it.libraries === 0 || bench.isOnDisk(MARK));
    await check('compact after a deletion', { ...(TOOLS.compact(it) as Cell), from: 'lost' });
    t.false(bench.isOnDisk(MARK));

    const says = [`${it.keys + bench.neighbourKeys} keys`, it.counters > 0 && `${it.counters} counters`, 'restored'];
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

test.serial('the rows have every kind of record, every type of collection, and every range of a space', async (t) => {
  const found = { kinds: new Set<number>(), types: new Set<number>(), ranges: new Set<string>() };
  for (const record of await new Bench(rowsOf(Object.entries(THINGS))).records()) {
    found.kinds.add(record.kind);
    const { serial, value } = record.describe();
    const { collection } = serial?.hasRoot ? decodeRoot(latin1Of(value, 0, value.length)) : {};
    if (collection !== undefined) found.types.add(collection.type);
    if (collection?.space !== undefined) for (const key of collection.top?.keys ?? []) found.ranges.add(key[0]);
  }
  const lacking = <Value>(all: Record<string, Value>, some: Set<Value>) =>
    Object.keys(all).filter((name) => !some.has(all[name]));
  t.deepEqual(
    [
      ...lacking(RecordKind, found.kinds),
      ...lacking(CollectionType, found.types),
      ...lacking(SpaceRange, found.ranges),
    ],
    [],
    'give each of these a row in things.ts',
  );
});

/** The options that need no column, since what they do does not depend on what is stored. */
const WITHOUT_COLUMN: Record<string, string> = {
  'choose the cluster': '--url --timeout --consistency',
  'choose or open the objects of a target': '--identity --encrypt-to --unencrypted --instance-metadata --prune',
  'need a running Redis, or its databases': '--from --with --follow --no-psync --all-databases --atomic',
};

test('the columns have every option of the tools', async (t) => {
  const cells = Object.values(THINGS).flatMap((thing) =>
    Object.values({ ...TOOLS, ...TOOLS_FOR_ONE }).flatMap((cellOf) => cellOf(new Facts(thing, 1), 'name') || []),
  );
  const lines = [WHOLE_RESTORE, ...cells.flatMap(({ run, exported }) => [run, `export --app shop ${exported}`])].map(
    (line) => line.split(' '),
  );
  const lacking: string[] = [];
  for (const name of ['backup', 'backups', 'restore', 'export', 'import', 'compare', 'delete', 'compact']) {
    const program = new Command();
    for (const register of await commandsFor([name])) register(program, {} as CliContext);
    const known = [
      ...lines.filter(([first]) => first === name).flat(),
      ...Object.values(WITHOUT_COLUMN).join(' ').split(' '),
    ];
    const { options } = program.commands.find((command) => command.name() === name) as Command;
    lacking.push(...options.filter(({ long = '' }) => !known.includes(long)).map(({ long }) => `${name} ${long}`));
  }
  t.deepEqual(lacking, [], 'give each of these a column in tools.ts');
});
