import type { WorkloadContext } from '../../run/workload.js';
import { Incidents } from '../collections/incidents.js';
import type { SpaceUse, SpaceUseKind } from '../spaces/space-use.js';
import { Program } from './program.js';
import { SpaceBooks } from './space-books.js';

const PROGRAMS = 3;

/** A use of spaces in a load, with programs that are paused and cut off, and lose their replies. */
export class LibrarySpaces extends Incidents {
  override readonly judgeMs: number = 240_000;
  override readonly keys: string[];
  readonly #use: SpaceUse;
  readonly #programs: readonly Program[];
  readonly #running: Set<Promise<unknown>> = new Set();

  constructor(context: WorkloadContext, share = 0.9, Use: SpaceUseKind = SpaceBooks) {
    super(context, 'spaces', share);
    this.#use = new Use({ ...context, newProgram: (name) => this.#newProgram(name) }, 'redis:space-');
    this.keys = this.#use.keys;
    this.#programs = Array.from({ length: PROGRAMS }, (_, index) => this.#newProgram(`space-user-${index}`));
  }

  #newProgram(name: string): Program {
    return new Program(this.context, name, false, this.context.options.commandsKey);
  }

  get activity(): Record<string, number> {
    return this.#use.activity;
  }

  protected async stage(): Promise<void> {
    const { random } = this;
    const program = random.pick(this.#programs);
    if (random.chance(0.02)) program.disturb();
    if (random.chance(0.01)) program.loseReplies();
    const running = program.sleep(0).then(() => this.#use.stage(program));
    this.#running.add(running);
    await running;
    this.#running.delete(running);
  }

  async judge(): Promise<void> {
    await Promise.all(this.#running);
    const auditor = this.#newProgram('space-auditor');
    await auditor.db.ready();
    await this.#use.judge(auditor);
    for (const { db } of [...this.#programs, auditor]) void db.close();
  }
}

/** `LibrarySpaces` with another use. */
export function spacesWith(Use: SpaceUseKind): new (context: WorkloadContext) => Incidents {
  return class extends LibrarySpaces {
    constructor(context: WorkloadContext) {
      super(context, 1, Use);
    }
  };
}

/** `SpaceBooks` beside the incidents of other features. */
export class SomeSpaces extends LibrarySpaces {
  constructor(context: WorkloadContext) {
    super(context, 0.4);
  }
}
