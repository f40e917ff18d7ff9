import { type ChangesBatch, MemDbError } from '@memdb/client';
import type { SimRandom } from '../../world/sim-random.js';
import { LOG } from './commit-log.js';
import { SpaceCopy } from './space-copy.js';
import { entriesOf, Notes, type SpaceModel } from './space-model.js';
import { AT_REST, type Caller, comesWithin, hasMarks, type SpaceContext } from './space-use.js';

/** The keys that expire within moments begin with it. No model knows them. */
export const BRIEF = 'brief';
/** The time in which a follower must have all changes of a space at rest. */
const CAUGHT_UP_MS = 40_000;

export const isModelled = (name: string): boolean => name !== LOG && !name.startsWith(BRIEF);

/** Keeps a copy of a space. Each whole one must be a state that the space had, and the last must be the present one. */
export class Follower {
  wholeCopies = 0;
  readonly #kind: 'polling' | 'live' | 'watching';
  readonly #model: SpaceModel;
  readonly #context: SpaceContext;
  readonly #random: SimRandom;
  readonly #copy: SpaceCopy;
  #open: { readonly iterator: AsyncIterator<unknown>; readonly ended: Promise<unknown> } | undefined;

  constructor(context: SpaceContext, random: SimRandom, model: SpaceModel, kind: 'polling' | 'live' | 'watching') {
    this.#kind = kind;
    this.#model = model;
    this.#context = context;
    this.#random = random;
    this.#copy = new SpaceCopy(random.pick(['', '', 'a', 'z']));
  }

  /** One that polls asks once. Any other begins, or sometimes stops. */
  async stage(caller: Caller): Promise<void> {
    if (this.#open === undefined) this.#begin(caller, true);
    else if (this.#kind !== 'polling' && this.#random.chance(0.2)) await this.rest();
    if (this.#kind === 'polling') await this.#open?.ended;
  }

  async rest(): Promise<void> {
    const open = this.#open;
    await open?.iterator.return?.();
    await open?.ended;
  }

  /** A careless follower goes on from an old token, and may die before it has stored a batch's token or a pass has ended. */
  #begin(caller: Caller, isCareless: boolean): void {
    const [random, copy] = [this.#random, this.#copy];
    const [space, { prefix, tokens }] = [caller.db.space(this.#model.name), copy];
    const begun = this.#model.log.moment();
    const follow = <Item extends { token: string }>(
      iterator: AsyncIterableIterator<Item>,
      take: (item: Item) => unknown,
    ) => {
      const loop = async (): Promise<void> => {
        for await (const item of iterator) {
          if (take(item)) this.#enter(begun);
          if (!(isCareless && random.chance(0.1))) tokens.push(item.token);
          if (isCareless && random.chance(this.#kind === 'polling' ? 0.2 : 0.002)) break;
        }
      };
      const ended = caller.count(loop()).finally(() => {
        this.#open = undefined;
      });
      this.#open = { iterator, ended };
    };
    if (this.#kind === 'watching')
      follow(space.watch({ prefix, from: tokens.at(-1) }), (event) => {
        copy.applyEvent(event);
        return event.isWhole;
      });
    else if (hasMarks(caller)) {
      const since = isCareless && random.chance(0.3) ? random.pick(tokens) : tokens.at(-1);
      follow(space.changes({ prefix, since, live: this.#kind === 'live' }), (batch) => this.#take(caller, batch));
    }
  }

  #take(caller: Caller, batch: ChangesBatch): boolean {
    const { name } = this.#model;
    const { cleared, puts, isWhole } = batch;
    const shown = [cleared.slice(0, 9), puts.slice(0, 9).map(({ key }) => key), puts.length, isWhole];
    caller.note(name, `${name}: the ${this.#kind} copy gets ${JSON.stringify(shown)}`);
    this.#copy.apply(batch);
    const bounds = isWhole ? cleared.flatMap(({ after, before }) => [after, before]) : [];
    const dead = bounds.find((bound) => bound !== undefined && !this.#copy.keys.has(bound));
    if (dead !== undefined) this.#context.broken.add(`a cleared range ends at ${dead}, which the copy lacks`, name);
    return isWhole;
  }

  #enter(begun: number): void {
    const [notes, { keys, prefix }] = [new Notes(), this.#copy];
    const seen = entriesOf(keys, prefix).filter(([name]) => isModelled(name));
    notes.saw(`the ${this.#kind} copy`, seen, (state) => entriesOf(state, prefix));
    this.#model.enter(notes, begun);
    this.wholeCopies++;
  }

  /** Call before the model's. A follower that is waiting must catch up by itself. */
  async judge(caller: Caller): Promise<void> {
    const { name } = this.#model;
    let different: string | undefined;
    const isEqual = async (): Promise<boolean> => {
      if (this.#open === undefined) this.#begin(caller, false);
      different = await this.#copy.differenceFrom(caller.db.space(name), AT_REST).catch((error) => {
        return error instanceof MemDbError ? error.message : Promise.reject(error);
      });
      return different === undefined || (this.#context.options.movesClocks && different.startsWith(BRIEF));
    };
    if ((this.#kind === 'watching' || hasMarks(caller)) && !(await comesWithin(caller, CAUGHT_UP_MS, isEqual)))
      this.#context.broken.add(`the ${this.#kind} copy differs at the end in ${different}`, name);
    await this.rest();
  }
}
