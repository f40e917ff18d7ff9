import type { Value } from '../../checks/collection-model.js';
import type { WorkloadContext } from '../../run/workload.js';
import { type Answer, Incidents } from './incidents.js';

/** A list that is renamed or copied. */
interface Move {
  readonly from: string;
  readonly to: string;
  readonly elements: readonly string[];
  /** The elements of the destination before. */
  readonly replaced: readonly string[];
  /** The answer to RENAME; or to the DEL of the source after a COPY. */
  moved: Answer;
  /** The answer to a push of `LATE` to the source meanwhile. */
  pushed: Answer;
}

const LATE = 'late~300';
const SIZES = [1, 8, 60, 300];
const LOOKS = 3;

/**
 * RENAME and COPY of lists (docs/design/collections.md#copies). A reader that finds the source gone then finds the
 * destination, and each key is always whole. A push to the source is not lost.
 */
export class Renames extends Incidents {
  readonly #all: Move[] = [];

  constructor(context: WorkloadContext) {
    super(context, 'renamed', 0.06);
  }

  get activity(): Record<string, number> {
    return { renames: this.#all.filter(({ moved }) => typeof moved === 'object').length };
  }

  protected async stage(): Promise<void> {
    const { random } = this;
    const listOf = (name: string, length: number): string[] =>
      Array.from({ length }, (_, at) => `${name}${at}~${random.pick([0, 200, 300])}`);
    const [from, to] = [this.newKey(), this.newKey()];
    const [elements, replaced] = [listOf('e', random.pick(SIZES)), listOf('old', random.pick([0, 0, 10]))];
    if (typeof (await this.askAny(['RPUSH', from, ...elements])) === 'string') return;
    if (replaced.length > 0 && typeof (await this.askAny(['RPUSH', to, ...replaced])) === 'string') return;
    const move: Move = { from, to, elements, replaced, moved: 'unknown', pushed: 'void' };
    this.#all.push(move);
    const isCopy = random.chance(0.25);
    await Promise.all([this.#move(move, isCopy), this.#look(move), !isCopy && random.chance(0.8) && this.#push(move)]);
  }

  async #move(move: Move, isCopy: boolean): Promise<void> {
    const { from, to } = move;
    const answer = await this.askAny(isCopy ? ['COPY', from, to, 'REPLACE'] : ['RENAME', from, to]);
    if (typeof answer === 'string') return;
    if (answer.value !== (isCopy ? 1 : 'OK')) this.context.broken.add(`its move to ${to} got ${answer.value}`, from);
    // The copy keeps the pages that it shares with its source.
    move.moved = isCopy ? await this.askAny(['DEL', from]) : answer;
  }

  async #push(move: Move): Promise<void> {
    await this.pause(this.random.below(this.random.pick([10, 30, 100])));
    move.pushed = 'unknown';
    move.pushed = await this.askAny(['RPUSH', move.from, LATE]);
  }

  async #look(move: Move): Promise<void> {
    for (let left = LOOKS; left > 0; left--) {
      await this.pause(this.random.below(30));
      const source = await this.askAny(['LRANGE', move.from, '0', '-1']);
      const destination = await this.askAny(['LRANGE', move.to, '0', '-1']);
      if (typeof source === 'object' && typeof destination === 'object')
        this.#checkWhole(move, [source.value].flat(), [destination.value].flat());
    }
  }

  #checkWhole({ from, to, elements, replaced }: Move, source: readonly Value[], destination: readonly Value[]): void {
    const [atSource, atDestination] = [source, destination].map((list) => `${list.filter((one) => one !== LATE)}`);
    const isCopied = atDestination === `${elements}`;
    if (atSource === `${elements}` ? isCopied || atDestination === `${replaced}` : atSource === '' && isCopied) return;
    const found = `it has ${source.length} and then ${to} has ${destination.length}`;
    this.context.broken.add(
      `of ${elements.length} elements ${found}: ${atSource}; ${atDestination}`.slice(0, 300),
      from,
    );
  }

  async judge(): Promise<void> {
    await Promise.all(this.#all.map((move) => this.#judge(move)));
  }

  async #judge(move: Move): Promise<void> {
    const { from, to, elements, moved, pushed } = move;
    const source = await this.readAtEnd(['LRANGE', from, '0', '-1']);
    const destination = await this.readAtEnd(['LRANGE', to, '0', '-1']);
    this.#checkWhole(move, source, destination);
    const late = [...source, ...destination].filter((element) => element === LATE).length;
    const isMoved = typeof moved === 'object';
    if (isMoved && source.includes(elements[0])) this.context.broken.add(`it is still there after its move`, from);
    if (late < Number(typeof pushed === 'object') || late > (pushed === 'void' ? 0 : isMoved ? 1 : 2))
      this.context.broken.add(`a push during its move to ${to} is there ${late} times`, from);
  }
}
