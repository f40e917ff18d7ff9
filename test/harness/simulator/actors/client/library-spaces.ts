import type { WorkloadContext } from '../../run/workload.js';
import { Incidents } from '../collections/incidents.js';
import { Program } from './program.js';
import { SpaceBooks } from './space-books.js';

const PROGRAMS = 3;

/** `SpaceBooks` in a load, with programs that are paused and cut off, and lose their replies. */
export class LibrarySpaces extends Incidents {
  override readonly judgeMs: number = 60_000;
  override readonly keys: string[];
  readonly #books: SpaceBooks;
  readonly #programs: readonly Program[];
  readonly #running: Set<Promise<unknown>> = new Set();

  constructor(context: WorkloadContext, share = 0.9) {
    super(context, 'spaces', share);
    this.#books = new SpaceBooks(context, 'redis:space-');
    this.keys = this.#books.keys;
    this.#programs = Array.from({ length: PROGRAMS }, (_, index) => this.#newProgram(`space-user-${index}`));
  }

  #newProgram(name: string): Program {
    return new Program(this.context, name, false, this.context.options.commandsKey);
  }

  get activity(): Record<string, number> {
    return this.#books.activity;
  }

  protected async stage(): Promise<void> {
    const { random } = this;
    const program = random.pick(this.#programs);
    if (random.chance(0.02)) program.disturb();
    if (random.chance(0.01)) program.loseReplies();
    const running = program.sleep(0).then(() => this.#books.stage(program));
    this.#running.add(running);
    await running;
    this.#running.delete(running);
  }

  async judge(): Promise<void> {
    await Promise.all(this.#running);
    const auditor = this.#newProgram('space-auditor');
    await this.#books.judge(auditor);
    for (const { db } of [...this.#programs, auditor]) void db.close();
  }
}

/** The same beside the incidents of other features. */
export class SomeSpaces extends LibrarySpaces {
  constructor(context: WorkloadContext) {
    super(context, 0.4);
  }
}
