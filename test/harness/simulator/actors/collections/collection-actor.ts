import type { MemDbError } from '@memdb/client';
import { APPLIED_BUT_RESULT_LOST_ERROR } from '../../../../../src/requests/serial-errors.js';
import type { Words } from '../../../../redis/support/raw-redis.js';
import { type CollectionEvent, type CollectionHistory, lineOf, type Outcome } from '../../checks/collection-history.js';
import { WRONG_TYPE } from '../../checks/collection-model.js';
import type { Actor, WorkloadContext } from '../../run/workload.js';
import type { SimRandom } from '../../world/sim-random.js';
import { COUNT, type CommandDrawer, isRead, READ_ALL, shapeOf } from './draw-commands.js';
import { KILLED } from './endless-scripts.js';
import type { Route } from './routes.js';

/** A program that sends commands to a few collections, one transaction at a time. */
export class CollectionActor implements Actor {
  readonly #context: WorkloadContext;
  readonly #history: CollectionHistory;
  readonly #drawer: CommandDrawer;
  readonly #route: Route;
  readonly #random: SimRandom;
  #pending: CollectionEvent | undefined;
  /** A key in which this program has found a string. It deletes that next. */
  #stringKey: string | undefined;

  constructor(context: WorkloadContext, history: CollectionHistory, drawer: CommandDrawer, route: Route) {
    this.#context = context;
    this.#history = history;
    this.#drawer = drawer;
    this.#route = route;
    this.#random = context.world.random.fork(`${route.name} commands`);
  }

  act(): void {
    if (this.#pending !== undefined || !this.#route.prepare()) return;
    const random = this.#random;
    const slot = random.below(this.#drawer.shapes.length);
    const shape = this.#drawer.shapes[slot];
    const key = this.#stringKey ?? this.#history.keyOf(`redis:${shape}-${slot}`);
    const draw = (): Words => this.#drawer.command(shape);
    const commands = this.#stringKey !== undefined ? [['DEL']] : random.chance(0.1) ? [draw(), draw()] : [draw()];
    this.#stringKey = undefined;
    // The size shows which other operations came first, and so keeps the search for an order short.
    if (random.chance(0.5) || (this.#route.isPlain(commands) && !this.#history.mayWritePlainly(key)))
      commands.push(COUNT[shape]);
    this.#send(key, commands);
  }

  /** Reads all of a key. Returns the event; undefined if it cannot send yet. */
  readAll(key: string): CollectionEvent | undefined {
    if (this.#pending !== undefined || !this.#route.prepare()) return undefined;
    return this.#send(key, [READ_ALL[shapeOf(key)]]);
  }

  unanswered(): string[] {
    return this.#pending === undefined ? [] : [lineOf(this.#pending)];
  }

  #send(key: string, commands: readonly Words[]): CollectionEvent {
    const { workload, journal } = this.#context;
    const event = this.#history.begin(key, commands, this.#route.name, this.#route.isPlain(commands));
    this.#pending = event;
    workload.begun++;
    journal.note(key, () => lineOf(event));
    this.#route.send(event, (outcome, error) => this.#end(event, outcome, error));
    return event;
  }

  #end(event: CollectionEvent, given: Outcome, error: MemDbError | undefined): void {
    const { workload, journal, broken } = this.#context;
    const { key, commands } = event;
    // SCRIPT KILL stops every script that is in a thread, and promises that it has changed nothing.
    const isKilled = Array.isArray(given) && `${given[0]}`.startsWith(KILLED);
    const outcome = isKilled || (given === 'unknown' && isRead(commands)) ? 'void' : given;
    this.#pending = undefined;
    this.#history.end(event, outcome);
    journal.note(key, () => `${lineOf(event)} ${error?.message ?? ''}`);
    if (outcome === 'unknown') workload.unknown++;
    else if (outcome !== 'void') workload.done++;
    if (Array.isArray(outcome) && outcome.includes(WRONG_TYPE)) this.#stringKey = key;
    // A key remembers no reply that is longer than a value, and none at all while it holds a string.
    const mayBeLong = commands.some((words) => Object.values(READ_ALL).includes(words));
    const wasString = this.#history.eventsOf(key).some((other) => other.commands.some(([name]) => name === 'SET'));
    if (error?.message.includes(APPLIED_BUT_RESULT_LOST_ERROR.message) === true && !wasString && !mayBeLong)
      broken.add(`a retry lost its reply: ${lineOf(event)}`, key);
  }
}
