import { FLUSH, UNNAMED } from '../../model/key-events.js';
import type { Group } from '../../redis/commands/core/command-facts.js';
import { COMMANDS, findCommand } from '../../redis/commands/table.js';
import type { Info } from '../source/redis-servers.js';
import { callsOf } from '../source/redis-servers.js';

export const NOTIFICATION_SETTING = 'notify-keyspace-events';

/** The letter of the setting that turns on the notifications of each group of commands. */
const CLASSES: Partial<Record<Group, string>> = {
  keyspace: 'g',
  string: '$',
  bitmap: '$',
  hyperloglog: '$',
  list: 'l',
  set: 's',
  hash: 'h',
  sortedset: 'z',
  geo: 'z',
  stream: 't',
};

/** The class of each event that is some command's own. */
const CLASS_OF_EVENT: ReadonlyMap<string, string | undefined> = new Map(
  COMMANDS.filter(({ isWrite }) => isWrite).map(({ event, group }) => [
    event,
    CLASSES[findCommand(event)?.group ?? group],
  ]),
);

/** Whether a source with this value of the setting announces the writes of all types. */
export function announcesAll(setting: string): boolean {
  return (
    /[KE]/.test(setting) && (setting.includes('A') || Object.values(CLASSES).every((one) => setting.includes(one)))
  );
}

/**
 * Holds the notifications of a source against its statistics. Those show flushes, which have no notification. They also
 * show the writes that a source does not announce, if it does not let its setting be read.
 */
export class NotificationAudit {
  #before: Info | undefined;
  readonly #heard: Set<string> = new Set();
  /** For each class of which nothing was heard, a command that has run. */
  readonly #unheard: Map<string, string> = new Map();
  /** For each class, the events that no command has been counted for yet, and those since the last check. */
  #unmatched: Map<string, number> = new Map();
  #recent: Map<string, number> = new Map();
  /** Why the setting may have been wrong for a while. Later notifications do not make up for that. */
  #lapse: string | undefined;
  #events = 0;
  /** The count of events at the last two checks. One may arrive before the statistics that count its write. */
  #earlierEvents: readonly number[] = [0, 0];
  #passReason: string | undefined;
  /** The source has changed keys, and has never announced one. */
  isSilent = false;

  /** Why writes may have been missed; undefined if none was. */
  get doubt(): string | undefined {
    if (this.#before?.has('memdb_version'))
      return 'the source is a MemDB, whose INFO commandstats does not show the flushes at its other nodes';
    if (this.#before !== undefined && callsOf(this.#before).size === 0)
      return 'the source has no INFO commandstats, which would show flushes and unannounced writes';
    const names = [...this.#unheard.values()].join(' and ').toUpperCase();
    return names === ''
      ? this.#lapse
      : `the source has run ${names} without a notification, as if ${NOTIFICATION_SETTING} were not EA`;
  }

  onEvent(event: string): void {
    this.#events++;
    const kind = CLASS_OF_EVENT.get(event);
    if (kind === undefined) return;
    this.#heard.add(kind);
    for (const counts of [this.#unmatched, this.#recent]) counts.set(kind, (counts.get(kind) ?? 0) + 1);
    if (this.#unheard.delete(kind)) this.#passReason = 'the source has begun to announce more kinds of writes';
  }

  /** Why all keys must be read again, once for each cause. */
  takePassReason(): string | undefined {
    const reason = this.#passReason;
    this.#passReason = undefined;
    return reason;
  }

  /** All events from before `info` must have arrived. `isConfigured`: the setting was read, and is right. */
  check(info: Info, isConfigured: boolean): void {
    const before = this.#before ?? info;
    const hasEvents = this.#events !== this.#earlierEvents[0];
    this.#before = info;
    this.#earlierEvents = [this.#earlierEvents[1], this.#events];
    const [calls, earlier] = [callsOf(info), callsOf(before)];
    if ([...earlier].some(([name, count]) => (calls.get(name) ?? 0) < count))
      this.#passReason = 'the statistics of the source were reset';
    const runs = new Map([...calls].map(([name, count]) => [name, count - (earlier.get(name) ?? 0)]));
    const ran = [...runs].flatMap(([name, count]) => (count > 0 ? [name.split('|')[0]] : []));
    // Redis 6 counts all subcommands together, and the import itself reads the setting once for each check.
    if ((runs.get('config|set') ?? 0) > 0 || (runs.get('config') ?? 0) > 1)
      this.#lapse ??= `the source has run CONFIG, which may have changed ${NOTIFICATION_SETTING} for a while`;
    const outnumbering = this.#matchEvents(runs);
    const wholesale = ran.find((name) => name === 'swapdb' || findCommand(name)?.event === FLUSH);
    if (wholesale !== undefined) this.#passReason = `the source has run ${wholesale.toUpperCase()}`;
    const [changes, changesBefore] = [info, before].map((one) => Number(one.get('rdb_changes_since_last_save')));
    const hasSaved = info.get('rdb_last_save_time') !== before.get('rdb_last_save_time');
    if (isConfigured || wholesale !== undefined || (changes === changesBefore && !hasSaved)) return;
    if (outnumbering !== undefined)
      this.#lapse ??= `the source hides ${NOTIFICATION_SETTING}, and has run ${outnumbering.toUpperCase()} more often than it has announced`;
    const writes = ran.flatMap((name) => findCommand(name) ?? []).filter(({ isWrite }) => isWrite);
    if (changes > changesBefore && !hasEvents && writes.length > 0 && writes.every(({ event }) => event !== UNNAMED)) {
      this.isSilent = this.#events === 0;
      this.#heard.clear();
    }
    for (const { name, event } of writes) {
      const kind = event === UNNAMED ? undefined : CLASS_OF_EVENT.get(event);
      if (kind !== undefined && !this.#heard.has(kind)) this.#unheard.set(kind, name);
    }
  }

  /** Takes an event for each write. Returns a command for which there were too few, as when it has changed nothing. */
  #matchEvents(runs: ReadonlyMap<string, number>): string | undefined {
    const unmatched = this.#unmatched;
    let outnumbering: string | undefined;
    for (const [name, count] of runs) {
      const command = findCommand(name.split('|')[0]);
      const kind = command?.isWrite && command.event !== UNNAMED ? CLASS_OF_EVENT.get(command.event) : undefined;
      if (kind === undefined) continue;
      const left = (unmatched.get(kind) ?? 0) - count;
      if (left < 0) outnumbering = name;
      unmatched.set(kind, Math.max(0, left));
    }
    // Only a recent event can belong to a write that is yet to be counted. Others are from commands with several events.
    this.#unmatched = new Map(
      [...this.#recent].map(([kind, count]) => [kind, Math.min(count, unmatched.get(kind) ?? 0)]),
    );
    this.#recent = new Map();
    return outnumbering;
  }
}
