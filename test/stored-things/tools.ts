import type { Thing } from './things.js';

/** The columns of the table in `tools.sim.long.test.ts`: each tool, with each of its options. */

/** A thing is as its backup and its export have it, `changed` since then, or `lost`. A `merged` space is changed, but lacks no key. */
export type State = 'intact' | 'changed' | 'lost' | 'merged';

export interface Cell {
  /** The words after `memdb`. */
  readonly run: string;
  readonly from: State;
  /** Default: as it was. */
  readonly to?: State;
  /** The thing must be there too, as in the backup: in the space `copy`, or in database 1 of the Redis store. */
  readonly isCopied?: boolean;
  /** Default: 0. */
  readonly code?: number;
  /** What it prints, in this order. */
  readonly says: readonly (string | false)[];
  /** An export with these options is the file `keys.jsonl`. Default: one without options. */
  readonly exported?: string;
}

/** A restore into a cluster that has nothing. */
export const WHOLE_RESTORE = 'restore --from B --at 1 --keep-secrets';

/** The names of all things begin so. */
export const PREFIX = 'thing';

/** What a column needs to know of some rows that have the same store and counts. The numbers are their sums. */
export class Facts {
  readonly keys: number = 0;
  readonly spaces: number = 0;
  readonly counters: number = 0;
  readonly locks: number = 0;
  readonly libraries: number = 0;
  readonly jobs: number = 0;
  readonly receipts: number = 0;
  readonly indexes: number = 0;
  /** The keys that an export has, and all that it has. */
  readonly exported: number;
  readonly items: number;
  /** The keys that the spaces lose in a change. */
  readonly lacking: number;
  readonly store: Thing['store'];
  readonly isInOtherDatabase: boolean;
  /** The option that chooses their application, if they have one, after a space. */
  readonly app: string;

  constructor({ store, counts, isInOtherDatabase }: Thing, rows: number) {
    for (const [name, count] of Object.entries(counts)) Object.assign(this, { [name]: rows * count });
    this.exported = this.keys - this.locks;
    this.items = this.exported + this.counters + this.libraries;
    this.lacking = Math.min(this.spaces, this.keys);
    this.store = store;
    this.isInOtherDatabase = isInOtherDatabase === true;
    this.app = store === 'cluster' ? '' : ' --app shop';
  }
}

export const plural = (count: number, one: string): string => `${count} ${one}${count === 1 ? '' : 's'}`;
/** The jobs, receipts and indexes that there are, in words. */
export const extras = ({ jobs, receipts, indexes }: Pick<Facts, 'jobs' | 'receipts' | 'indexes'>): Cell['says'] => [
  jobs > 0 && plural(jobs, 'job'),
  receipts > 0 && plural(receipts, 'receipt'),
  indexes > 0 && `${indexes} indexes`,
];
/** One in five has failed. */
const held = ({ jobs }: Facts): string | false =>
  jobs > 0 && `${jobs * 0.8} jobs are held until \`memdb jobs resume --app shop\``;
const isOfApp = ({ store }: Facts): boolean => store !== 'cluster';

/** The keys of the rows in the list of restore points. */
function figure({ keys, store, isInOtherDatabase }: Facts): string | false {
  return (
    keys > 0 && `${{ main: 'shop/main', redis: 'shop/0', cluster: isInOtherDatabase ? 'db3' : 'db0' }[store]}=${keys}`
  );
}

/** A restore from the directory B, whose restore point 1 has the things, and whose newest does not. */
function restore(it: Facts, options: string, cell: Omit<Cell, 'run'>): Cell {
  return { run: `restore --from B --at 1${it.app} ${options}`.trim(), ...cell };
}

const restoredKeys = ({ keys, spaces, counters }: Facts, verb = 'restored'): Cell['says'] => [
  `${plural(keys, 'key')}${counters > 0 ? ` and ${plural(counters, 'counter')}` : ''} ${verb}`,
  spaces > 0 && `${keys} keys of the backup are in ${plural(spaces, 'space')}`,
];
const restored = (it: Facts): Cell['says'] => [held(it), ...restoredKeys(it), ...extras(it)];

/** A restore of lost things, whose options choose them or something else. */
function restoreOfLost(it: Facts, options: string, isChosen = true): Cell {
  return isChosen
    ? restore(it, options, { from: 'lost', to: 'intact', says: restored(it) })
    : restore(it, options, { from: 'lost', code: 1, says: ['restore point 1 has no'] });
}

/** What a merge says of things that have changed. */
const kept = ({ keys, lacking, counters }: Facts): Cell['says'] => [
  keys > lacking && `${keys - lacking} keys existed`,
  counters > 0 && `${plural(counters, 'counter')} had a value`,
];

const storedKeys = ({ exported, spaces, counters, libraries }: Facts): Cell['says'] => [
  `${plural(exported, 'key')}${counters > 0 ? ` and ${plural(counters, 'counter')}` : ''}${libraries > 0 ? ' and 1 function library' : ''} stored`,
  exported * spaces > 0 && `(${plural(exported, 'key')} in ${plural(spaces, 'space')})`,
];

const stored = (it: Facts): Cell['says'] => [...storedKeys(it), ...extras(it)];

function importing(it: Facts, options: string, cell: Omit<Cell, 'run'>): Cell {
  return { run: `import keys.jsonl${it.app} ${options}`.trim(), ...cell };
}

/** An import of lost things, where the options of export and import choose them or something else. No export has a lock. */
function importOfLost(it: Facts, exported: string, options: string, isChosen = true): Cell {
  return isChosen && it.locks === 0
    ? importing(it, options, { exported, from: 'lost', to: 'intact', says: [...stored(it), held(it)] })
    : importing(it, options, { exported, from: 'lost', says: ['0 keys stored'] });
}

/** An import that replaces what has changed. `removed` is what it says of the newer keys. */
function importOverChanged(it: Facts, options: string, removed: string | false = false): Cell {
  return importing(it, options, {
    from: 'changed',
    to: it.locks > 0 ? 'changed' : 'intact',
    says: [...stored(it), removed],
  });
}

function compare(it: Facts, from: State, differences: number, options = ''): Cell {
  const found = differences === 0 ? 'no difference' : plural(differences, 'difference');
  const hasKeys = it.exported > 0 || !extras(it).some(Boolean);
  const says = [hasKeys && plural(it.exported, 'key'), ...extras(it), ` of the source compared: ${found}`];
  return { run: `compare keys.jsonl${it.app} ${options}`.trim(), from, code: differences === 0 ? 0 : 3, says };
}

/** A deletion leaves locks and counters alone. */
function deletion(it: Facts, option: '--dry-run' | '--yes'): Cell {
  const isReal = option === '--yes' && it.keys + it.spaces > 0;
  const keys = plural(isReal ? it.exported : it.keys, 'key');
  return {
    run: `delete --prefix ${PREFIX}${it.app}${it.store === 'redis' ? ' --database 0' : ''}${it.isInOtherDatabase ? ' --database 3' : ''} ${option}`,
    from: 'intact',
    to: isReal && it.locks === 0 ? 'lost' : 'intact',
    says: [
      `${isReal ? 'deleted ' : ''}${it.spaces > 0 ? `${plural(it.spaces, 'space')} with ` : ''}${keys}`,
      ...extras({ ...it, indexes: 0 }),
      isReal && it.locks > 0 && `held locks stay: ${it.locks}`,
    ],
  };
}

/** Each gives its cell for some rows, or false if the command cannot even name such things. */
export const TOOLS: Record<string, (it: Facts) => Cell | false> = {
  backup: () => ({ run: 'backup --to G --keep 1 --full', from: 'intact', says: ['restore point 1; 1 kept'] }),
  'backup after a loss': ({ keys }) => ({
    run: 'backup --to G --keep 1',
    from: 'lost',
    says: keys > 0 ? [`and the one before had ${keys}.`, '2 kept, and 0 pruned'] : ['1 kept, and 1 pruned'],
  }),
  backups: (it) => ({
    run: `backups --from B --at 1${it.app}`,
    from: 'lost',
    says: [`no         ${it.keys}`, figure(it)],
  }),
  'backups --verify': (it) => ({
    run: 'backups --from B --at 1 --verify',
    from: 'lost',
    says: ['is sound', figure(it), plural(it.counters, 'counter'), ...extras(it)],
  }),

  restore: (it) => restoreOfLost(it, '--allow-loss --skip-size-check'),
  'restore --merge': (it) => restoreOfLost(it, '--merge'),
  'restore --dry-run': (it) =>
    restore(it, '--dry-run', { from: 'lost', says: [...restoredKeys(it, 'would be restored'), ...extras(it)] }),
  'restore --prefix of others': (it) => restoreOfLost(it, '--prefix other', false),
  'restore --prefix': (it) => restoreOfLost(it, `--prefix ${PREFIX}`, it.libraries === 0),
  'restore --store main': (it) => isOfApp(it) && restoreOfLost(it, '--store main', it.store === 'main'),
  'restore --store redis': (it) => isOfApp(it) && restoreOfLost(it, '--store redis', it.store === 'redis'),
  'restore --database': (it) => isOfApp(it) && restoreOfLost(it, '--database 0', it.store === 'redis'),
  'restore over a newer value': (it) =>
    it.libraries === 0 && restore(it, '', { from: 'changed', code: 1, says: ['--overwrite'] }),
  'restore --database --as': (it) =>
    it.store === 'redis' && restore(it, '--database 0 --as 1', { from: 'changed', isCopied: true, says: restored(it) }),
  'restore --merge over a newer value': (it) =>
    restore(it, '--merge', {
      ...{ from: 'changed', code: it.lacking > 0 ? 1 : 0 },
      says: ['0 keys', ...kept(it), it.lacking > 0 && `${it.lacking} keys are missing; NOT COMPLETE`],
    }),
  'restore --merge-spaces': (it) =>
    restore(it, '--merge-spaces', {
      from: 'changed',
      to: it.spaces > 0 ? 'merged' : 'changed',
      says: [plural(it.lacking, 'key'), ...kept(it)],
    }),
  'restore --overwrite': (it) =>
    restore(it, '--overwrite', {
      from: 'changed',
      to: 'intact',
      says: [...restored(it), it.spaces > 0 && `${it.spaces} newer keys of spaces are removed`],
    }),

  'export and import': (it) => importOfLost(it, '', '--skip-size-check --skip-other-types --encoding utf-8'),
  'export --prefix': (it) => importOfLost(it, `--prefix ${PREFIX}`, '', it.libraries === 0 && !it.isInOtherDatabase),
  'export --store main': (it) => isOfApp(it) && importOfLost(it, '--store main', '', it.store === 'main'),
  'export --database': (it) => isOfApp(it) && importOfLost(it, '--database 0', '', it.store === 'redis'),
  'export --format rdb': (it) => it.store === 'redis' && importOfLost(it, '--format rdb --for redis-7.4 --merge', ''),
  // An import takes libraries whatever the prefix is.
  'import --prefix of others': (it) => importOfLost(it, '', '--prefix other', it.libraries > 0),
  'export --format rdb of spaces': (it) =>
    it.spaces > 0 && {
      ...{ run: `export${it.app} --format rdb --store main`, from: 'intact', code: 1 },
      says: [`${plural(it.spaces, 'space')} with `, ...extras(it), 'left out'],
    },
  'import --dry-run': (it) =>
    importing(it, '--dry-run', {
      from: 'lost',
      says: [
        `keys                   ${it.exported}`,
        it.spaces > 0 && `${it.spaces}, whose keys are counted`,
        ...extras(it),
        'Nothing was stored',
      ],
    }),
  'import --database': (it) =>
    it.store === 'redis' &&
    importing(it, '--from-database 0 --database 1', { from: 'changed', isCopied: true, says: stored(it) }),
  'import --if-absent': (it) =>
    importing(it, '--if-absent', {
      from: 'changed',
      code: it.lacking > 0 ? 1 : 0,
      says: ['0 keys stored', it.lacking === 0 && it.items > 0 && `${it.items} existed`],
    }),
  'import over a newer value': (it) =>
    it.spaces > 0
      ? importing(it, '', { from: 'changed', code: 1, says: ['1 key that the file lacks', '0 keys stored'] })
      : importOverChanged(it, ''),
  'import --merge-spaces': (it) => ({
    ...importOverChanged(it, '--merge-spaces'),
    ...(it.spaces > 0 && { to: 'merged' }),
  }),
  'import --replace-spaces': (it) => importOverChanged(it, '--replace-spaces', `${it.spaces} removed`),
  'import --mirror': (it) =>
    it.locks === 0 &&
    importing(it, '--mirror --yes', { from: 'changed', to: 'intact', says: [`${it.spaces} removed`] }),

  compare: (it) => compare(it, 'intact', 0, '--skip-other-types --encoding utf-8'),
  'compare --prefix': (it) => compare(it, 'intact', 0, `--prefix ${PREFIX}`),
  'compare after a change': (it) =>
    compare(it, 'changed', it.spaces > 0 ? it.spaces + it.lacking : it.items + it.locks),
  'compare --database': (it) =>
    it.store === 'redis' && compare(it, 'changed', it.keys, '--from-database 0 --database 0'),
  'compare after a loss': (it) => compare(it, 'lost', it.items + it.jobs + it.receipts + it.indexes || it.spaces),

  'delete --dry-run': (it) => deletion(it, '--dry-run'),
  compact: () => ({ run: 'compact', from: 'intact', says: ['1 of 1 nodes have erased'] }),
  'delete --prefix': (it) => deletion(it, '--yes'),
};

/** The columns whose command names one thing. Another row must stay as it is. */
export const TOOLS_FOR_ONE: Record<string, (it: Facts, name: string) => Cell | false> = {
  'backups --space': (it, name) => ({
    ...{ run: `backups --from B${it.app} --space ${name}`, from: 'lost', code: it.spaces > 0 ? 0 : 3 },
    says: [' absent\n1 ', it.spaces > 0 ? `Z  ${it.keys}` : ' absent', ...extras(it)],
  }),
  'restore --space': (it, name) => restoreOfLost(it, `--space ${name}`, it.spaces > 0),
  'export --space': (it, name) => it.spaces > 0 && importOfLost(it, `--space ${name}`, `--space ${name}`),
  'export --counter': (it, name) => it.counters > 0 && importOfLost(it, `--counter ${name}`, ''),
  'restore --space --as': (it, name) =>
    it.spaces > 0 &&
    restore(it, `--space ${name} --as copy`, {
      ...{ from: 'changed', isCopied: true },
      says: [...restoredKeys(it), ...extras({ ...it, indexes: 0 }), it.jobs + it.receipts > 0 && 'left out'],
    }),
  'compare --space': (it, name) => it.spaces > 0 && compare(it, 'changed', 1 + it.lacking, `--space ${name}`),
  'delete --space': (it, name) =>
    it.spaces > 0 && {
      run: `delete --prefix new${it.app} --space ${name} --yes`,
      from: 'merged',
      to: 'intact',
      says: ['deleted 1 key'],
    },
};
