import { CollectionType } from '@memdb/protocol';
import test from 'ava';
import { Command } from 'commander';
import { commandsFor } from '../../src/cli/command-table.js';
import type { CliContext } from '../../src/cli/context/cli-context.js';
import { decodeRoot } from '../../src/collections/collection.js';
import { JobRange, SpaceRange } from '../../src/collections/spaces/space-range.js';
import { latin1Of } from '../../src/model/page.js';
import { RecordKind } from '../../src/model/record.js';
import { Bench, rowsOf } from './bench.js';
import { THINGS } from './things.js';
import { Facts, TOOLS, TOOLS_FOR_ONE, WHOLE_RESTORE } from './tools.js';

/** Nothing that the source enumerates may be missing from the table in `tools.sim.long.test.ts`. */

test.serial('the rows have every kind of record, every type of collection, and every range of a space', async (t) => {
  const found = {
    kinds: new Set<number>(),
    types: new Set<number>(),
    ranges: new Set<string>(),
    jobRanges: new Set<string>(),
  };
  for (const record of await new Bench(rowsOf(Object.entries(THINGS))).records()) {
    found.kinds.add(record.kind);
    const { serial, value } = record.describe();
    const { collection } = serial?.hasRoot ? decodeRoot(latin1Of(value, 0, value.length)) : {};
    if (collection !== undefined) found.types.add(collection.type);
    if (collection?.space !== undefined) for (const key of collection.top?.keys ?? []) found.ranges.add(key[0]);
    for (const key of collection?.jobs?.top.keys ?? []) found.jobRanges.add(key[0]);
  }
  const lacking = <Value>(all: Record<string, Value>, some: Set<Value>) =>
    Object.keys(all).filter((name) => !some.has(all[name]));
  t.deepEqual(
    [
      ...lacking(RecordKind, found.kinds),
      ...lacking(CollectionType, found.types),
      ...lacking(SpaceRange, found.ranges),
      ...lacking(JobRange, found.jobRanges),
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
