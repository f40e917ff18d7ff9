import type { WorkloadContext } from '../../run/workload.js';
import { type Answer, Incidents } from './incidents.js';

const CHANGES_PER_LIBRARY = 5;
const NOT_FOUND = '-ERR Function not found';

interface Library {
  readonly name: string;
  /** What its function may answer: two things after a change of unknown outcome, which is the last. */
  replies: string[];
}

/**
 * Libraries of functions, each changed by one writer while others change theirs. Once a change is answered, every call at
 * any node sees it, also on a connection that has called the old code. No change is lost or undone by another.
 */
export class Functions extends Incidents {
  readonly #libraries: Library[] = [];
  #calls = 0;

  constructor(context: WorkloadContext) {
    super(context, 'functions', 0.02);
  }

  get activity(): Record<string, number> {
    return { functions_called: this.#calls };
  }

  /** Two writers begin together, so that their changes meet. */
  protected async stage(): Promise<void> {
    await Promise.all([this.#writeLibrary(), this.#writeLibrary()]);
  }

  async #writeLibrary(): Promise<void> {
    const { random } = this;
    const library: Library = { name: `f${this.#libraries.length}`, replies: [NOT_FOUND] };
    const key = this.newKey();
    const databases = [0, this.useDatabase(16)];
    this.#libraries.push(library);
    const lasting = await this.connect(random, random.pick(databases));
    const call = ['FCALL', library.name, '1', key];
    for (let count = 0; count < CHANGES_PER_LIBRARY && library.replies.length === 1; count++) {
      // This call may see either code, and its read of the libraries must not serve the next.
      const overlapping = this.ask(lasting, call);
      await this.#change(library, `v${count}`);
      const calls = [this.ask(lasting, call), this.askAny(call, random.pick(databases))];
      for (const answer of await Promise.all(calls)) this.#check(library, answer);
      await overlapping;
      await this.pause(random.below(random.pick([5, 400])));
      // The changes of all writers are stored one at a time, so across zones further ones would run into the checks.
      if (this.context.workload.hasEnded) break;
    }
    lasting.close();
  }

  async #change(library: Library, version: string): Promise<void> {
    const { name, replies } = library;
    const code = `#!lua name=${name}
--${'long enough to travel by its SHA-1 '.repeat(8)}
      redis.register_function('${name}', function(keys) redis.call('incr', keys[1]) return '${version}' end)`;
    const deletes = replies[0] !== NOT_FOUND && this.random.chance(0.25);
    const answer = await this.askAny(deletes ? ['FUNCTION', 'DELETE', name] : ['FUNCTION', 'LOAD', 'REPLACE', code]);
    if (answer === 'void') return;
    library.replies = [...(answer === 'unknown' ? replies : []), deletes ? NOT_FOUND : version];
    if (answer !== 'unknown' && answer.value !== (deletes ? 'OK' : name))
      this.context.broken.add(`a change of a library got ${answer.value}`, name);
  }

  #check({ name, replies }: Library, answer: Answer): void {
    if (typeof answer === 'string') return;
    this.#calls++;
    if (!replies.includes(`${answer.value}`))
      this.context.broken.add(`a function answered ${answer.value}, not ${replies.join(' or ')}`, name);
  }

  async judge(): Promise<void> {
    const listed = (await this.readAtEnd(['FUNCTION', 'LIST', 'WITHCODE'])).map(String);
    for (const library of this.#libraries) {
      const found = listed.find((one) => one.startsWith(`library_name,${library.name},`));
      this.#check(library, { value: /return '(\w+)'/.exec(found ?? '')?.[1] ?? NOT_FOUND });
    }
  }
}
