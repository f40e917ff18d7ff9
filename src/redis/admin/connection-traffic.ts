import type { Turn } from '../../ports/turn.js';
import type { CommandTraffic, DatabaseTraffic, Traffic } from './traffic.js';

/** Adds the commands, errors and bytes of one connection to the node's `Traffic`. Hot path: a command allocates nothing. */
export class ConnectionTraffic {
  readonly #all: Traffic;
  readonly #turn: Pick<Turn, 'nowMs'>;
  readonly #state: { readonly database: number };
  #selected: DatabaseTraffic;
  #last: CommandTraffic | undefined;
  /** The unanswered commands and their starts, by the low bits of their request numbers. */
  #commands: CommandTraffic[] = [];
  #startedMs: number[] = [];

  constructor(all: Traffic, turn: Pick<Turn, 'nowMs'>, state: { readonly database: number }) {
    this.#all = all;
    this.#turn = turn;
    this.#state = state;
    this.#selected = all.of(state.database);
  }

  get #database(): DatabaseTraffic {
    const { database } = this.#state;
    if (database !== this.#selected.database) this.#selected = this.#all.of(database);
    return this.#selected;
  }

  onReceived(bytes: number): void {
    this.#database.receivedBytes.value += bytes;
  }

  onSent(bytes: number): void {
    this.#database.sentBytes.value += bytes;
  }

  /** The oldest unanswered request is one of the last `pending`, which include this one. */
  onBegun(number: number, pending: number, name: string): void {
    let command = this.#last;
    if (command?.name !== name || command.database !== this.#state.database)
      command = this.#last = this.#commandOf(name);
    command.received++;
    command.metric.value++;
    if (pending > this.#commands.length) this.#grow(number, command);
    const at = number & (this.#commands.length - 1);
    this.#commands[at] = command;
    this.#startedMs[at] = this.#turn.nowMs;
  }

  /** Notes that a command could not run. `onError` must follow. */
  onRefused(number: number): void {
    this.#commands[number & (this.#commands.length - 1)].refused++;
  }

  onError(number: number, code: string): void {
    const command = this.#commands[number & (this.#commands.length - 1)];
    command.failed++;
    this.#all.countError(command, code);
  }

  /** Counts an error among the replies of a transaction. */
  onErrorInExec(code: string): void {
    this.#all.countError(this.#commandOf('exec'), code);
  }

  onAnswered(number: number): void {
    const at = number & (this.#commands.length - 1);
    const command = this.#commands[at];
    if (command.isTimed) command.ms += this.#turn.nowMs - this.#startedMs[at];
  }

  #commandOf(name: string): CommandTraffic {
    const database = this.#database;
    return database.commands.get(name) ?? this.#all.addCommand(database, name);
  }

  /** Doubles the room, and keeps the requests before `number`. */
  #grow(number: number, filler: CommandTraffic): void {
    const before = this.#commands.length;
    const length = Math.max(1, 2 * before);
    const [commands, startedMs] = [new Array(length).fill(filler), new Array(length).fill(Number.NaN)];
    for (let earlier = number - before; earlier < number; earlier++) {
      commands[earlier & (length - 1)] = this.#commands[earlier & (before - 1)];
      startedMs[earlier & (length - 1)] = this.#startedMs[earlier & (before - 1)];
    }
    this.#commands = commands;
    this.#startedMs = startedMs;
  }
}
