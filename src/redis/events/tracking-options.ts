import {
  type Arguments,
  integerOf,
  OptionReader,
  optionOf,
  printableArgument,
  syntaxError,
} from '../commands/core/arguments.js';
import { RedisError } from '../commands/core/reply.js';

/** What CLIENT TRACKING ON has asked for. */
export interface TrackingOptions {
  readonly mode: 'usual' | 'bcast' | 'optin' | 'optout';
  /** The id of the connection that gets the invalidations; 0 for the tracking one. */
  readonly redirect: number;
  readonly skipsOwnWrites: boolean;
  /** Empty unless the mode is `bcast`. None begins with another. */
  readonly prefixes: readonly string[];
  readonly prefixBytes: number;
}

export const NO_SUCH_REDIRECT = 'ERR The client ID you want redirect to does not exist';
const [PREFIXES_MAX, PREFIX_BYTES_MAX] = [1024, 4096];
const SWITCH_ADVICE = 'before disabling tracking for this client, and then re-enabling it with a different mode.';

/** The options after the arguments of CLIENT TRACKING; undefined for OFF. Throws RedisError. */
export function parseTrackingOptions(
  args: Arguments,
  current: TrackingOptions | undefined,
): TrackingOptions | undefined {
  const flags = new Set<string>();
  const added: string[] = [];
  let redirect = 0;
  for (const options = new OptionReader(args, 1); !options.isExhausted;) {
    const option = options.option();
    if (option === 'PREFIX') added.push(options.value());
    else if (option === 'REDIRECT') {
      if (redirect !== 0) throw new RedisError('ERR A client can only redirect to a single other client');
      redirect = Number(integerOf(options.value()));
      if (redirect <= 0) throw new RedisError(NO_SUCH_REDIRECT);
    } else flags.add(['BCAST', 'OPTIN', 'OPTOUT', 'NOLOOP'].includes(option) ? option : syntaxError());
  }
  if (optionOf(args[0]) !== 'ON') return optionOf(args[0]) === 'OFF' ? undefined : syntaxError();
  if (added.length !== 0 && !flags.has('BCAST'))
    throw new RedisError('ERR PREFIX option requires BCAST mode to be enabled');
  const mode = modeOf(flags, current?.mode);
  const prefixes = mode === 'bcast' ? withPrefixes(current?.prefixes ?? [], added) : [];
  const prefixBytes = prefixes.reduce((sum, { length }) => sum + length, 0);
  return { mode, redirect, skipsOwnWrites: flags.has('NOLOOP'), prefixes, prefixBytes };
}

function modeOf(flags: ReadonlySet<string>, current: TrackingOptions['mode'] | undefined): TrackingOptions['mode'] {
  const [mode = 'usual', other] = (['bcast', 'optin', 'optout'] as const).filter((one) => flags.has(one.toUpperCase()));
  if (current !== undefined && (current === 'bcast') !== (mode === 'bcast'))
    throw new RedisError(`ERR You can't switch BCAST mode on/off ${SWITCH_ADVICE}`);
  if (other !== undefined && mode === 'bcast')
    throw new RedisError('ERR OPTIN and OPTOUT are not compatible with BCAST');
  if (other !== undefined) throw new RedisError("ERR You can't specify both OPTIN mode and OPTOUT mode");
  if (current?.startsWith('opt') && mode.startsWith('opt') && mode !== current)
    throw new RedisError(`ERR You can't switch OPTIN/OPTOUT mode ${SWITCH_ADVICE}`);
  return mode;
}

function withPrefixes(known: readonly string[], added: readonly string[]): readonly string[] {
  if (added.length === 0) return [''];
  if (known.length + added.length > PREFIXES_MAX || added.some(({ length }) => length > PREFIX_BYTES_MAX))
    throw new RedisError(`ERR a connection tracks at most ${PREFIXES_MAX} prefixes of ${PREFIX_BYTES_MAX} bytes`);
  const refuseOverlap = (prefix: string, others: readonly string[], which: string): void => {
    const other = others.find((one) => one.startsWith(prefix) || prefix.startsWith(one));
    if (other === undefined) return;
    const overlap = `Prefix '${printableArgument(prefix)}' overlaps with ${which} prefix '${printableArgument(other)}'`;
    throw new RedisError(`ERR ${overlap}. Prefixes for a single client must not overlap.`);
  };
  for (const [at, prefix] of added.entries()) {
    refuseOverlap(prefix, known, 'an existing');
    refuseOverlap(prefix, added.slice(at + 1), 'another provided');
  }
  return [...known, ...added];
}
