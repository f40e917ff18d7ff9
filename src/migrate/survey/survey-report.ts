import { MEMORY_BYTES_MAX } from '../../config/processes.js';
import { showBytes } from '../../model/byte-text.js';
import type { JsonObject } from '../../terminal/json-value.js';
import { type Feature, type Features, isKnownCommand, whyLacking } from '../known-commands.js';
import { countWithNoun, NOUNS } from '../omissions.js';
import type { CommandUse } from './redis-survey.js';
import type { Survey } from './survey.js';

export interface Findings {
  readonly survey: Survey;
  /** Undefined if the source does not tell them. */
  readonly commands: readonly CommandUse[] | undefined;
  readonly features: Features;
  /** The cluster's format. */
  readonly format: number;
  /** The source's `maxmemory_policy`, if it has a `maxmemory`. */
  readonly eviction: string | undefined;
}

/** The commands that may use several keys in one step. */
const ATOMIC_COMMANDS =
  /^(multi|eval(sha)?(_ro)?|fcall(_ro)?|b?lmove|b?rpoplpush|smove|msetnx|bitop|pfmerge|[sz]\w+store|geosearchstore)$/;

const named = (commands: readonly CommandUse[]): string =>
  commands.map(({ name, calls }) => `${name.toUpperCase().replace('|', ' ')} (${calls})`).join(', ');
const counted = (counts: ReadonlyMap<string, number>): string[] =>
  [...counts].map(([type, count]) => `${count} of type ${type}`);

/** What `import --dry-run` prints. */
export function surveyReport({ survey, commands, features, format, eviction }: Findings): [JsonObject, string] {
  const lacking = commands?.filter(({ name }) => !isKnownCommand(name.split('|')[0], format)) ?? [];
  const [ofAdmins, ofPrograms] = [true, false].map((wanted) => lacking.filter(({ isAdmin }) => isAdmin === wanted));
  const atomic = commands?.filter(({ name }) => ATOMIC_COMMANDS.test(name)) ?? [];
  const lackingFeatures = (Object.keys(features) as Feature[]).filter(
    (one) => !features[one] && survey.features[one] > 0,
  );
  const lackingTypes = [
    ...counted(survey.otherTypes),
    ...lackingFeatures.map((one) => `${countWithNoun(survey.features[one], ...NOUNS[one])}, since ${whyLacking(one)}`),
  ];
  const { keys, examined, memoryBytes, refused, refusals } = survey;
  const kind = commands === undefined ? null : atomic.length > 0 ? 'atomic' : 'ordinary';
  const fits = ofPrograms.length + lackingTypes.length + refused === 0;
  const document = {
    ...{ dryRun: true, fits, keys, examined, memoryBytes, database: kind },
    types: Object.fromEntries(survey.types),
    lackingCommands:
      commands === undefined ? null : Object.fromEntries(ofPrograms.map(({ name, calls }) => [name, calls])),
    lackingAdminCommands: ofAdmins.map(({ name }) => name),
    otherTypes: Object.fromEntries(survey.otherTypes),
    lackingFeatures: Object.fromEntries(lackingFeatures.map((one) => [one, survey.features[one]])),
    ...{ refused, refusals },
  };
  const amount = examined < keys ? `about ${keys}, of which ${examined} were examined` : `${keys}`;
  const more = refused > refusals.length ? [`and ${refused - refusals.length} more`] : [];
  const rows: [string, readonly string[]][] = [
    ['keys', [[amount, counted(survey.types).join(', ')].filter((text) => text !== '').join(': ')]],
    ['memory', [`about ${showBytes(memoryBytes)} on each replica; leave half as much again for overwritten values`]],
    ['database', databaseAdvice(kind, atomic, memoryBytes, eviction)],
    ['lacking commands', [commands === undefined ? 'unknown without INFO commandstats' : named(ofPrograms) || 'none']],
    ['lacking for operators', ofAdmins.length === 0 ? [] : [named(ofAdmins)]],
    ['lacking types', lackingTypes.length === 0 ? ['none'] : lackingTypes],
    [
      'above a limit',
      refused === 0 ? ['none'] : [...refusals.map(({ place, reason }) => `${place}: ${reason}`), ...more],
    ],
  ];
  const lines = rows.flatMap(([name, texts]) =>
    texts.map((text, at) => `${(at === 0 ? name : '').padEnd(23)}${text}\n`),
  );
  return [
    document,
    `${lines.join('')}${fits ? 'Nothing was found that' : 'Not all of this'} ${fits ? 'MemDB lacks' : 'works on MemDB'}. Nothing was stored.\n`,
  ];
}

function databaseAdvice(
  kind: string | null,
  atomic: readonly CommandUse[],
  bytes: number,
  eviction: string | undefined,
): string[] {
  const evicts =
    eviction === undefined || eviction === 'noeviction'
      ? []
      : [`the source evicts keys (${eviction}); MemDB does so only if you set it to`];
  if (kind === 'ordinary')
    return ['an ordinary one (0 to 15): no command has used several keys in one step', ...evicts];
  if (kind === null)
    return [
      'an atomic one (--atomic) if transactions or scripts use several keys; otherwise an ordinary one',
      ...evicts,
    ];
  const size =
    bytes > MEMORY_BYTES_MAX / 2
      ? [`one process holds it, and at most ${showBytes(MEMORY_BYTES_MAX)}: divide the keys with --prefix`]
      : [];
  return [
    `an atomic one (--atomic), since these may use several keys in one step: ${named(atomic)}`,
    ...size,
    ...evicts,
  ];
}
