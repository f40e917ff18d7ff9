import { byteText } from '@memdb/protocol';
import type { Script } from './scripts.js';

/** What a script may do, as far as its source shows. */
export interface ScriptTraits {
  /** It may use a collection or publish, which only the key's proposer can let it do. */
  readonly needsProposer: boolean;
  readonly mayPublish: boolean;
}

/** Each mention of `redis.call` or `redis.pcall`, with the command's name if that is written out there. */
const CALL_PATTERN = /(?:\.\s*|\[\s*['"])p?call\b(?:\s*\(\s*(['"])(\w+)\1\s*[,)])?/g;

/** Reads the commands that scripts call from their sources. A computed name may be any command. */
export class ScriptSources {
  readonly #known: WeakMap<Script, ScriptTraits> = new WeakMap();
  readonly #traitsOfCommand: (name: string) => ScriptTraits;

  constructor(traitsOfCommand: (name: string) => ScriptTraits) {
    this.#traitsOfCommand = traitsOfCommand;
  }

  traitsOf(script: Script): ScriptTraits {
    let traits = this.#known.get(script);
    if (traits !== undefined) return traits;
    const calls = [...byteText(script.source).matchAll(CALL_PATTERN)].map(([, , name]) =>
      name === undefined ? { needsProposer: true, mayPublish: true } : this.#traitsOfCommand(name.toLowerCase()),
    );
    traits = {
      needsProposer: calls.some((call) => call.needsProposer),
      mayPublish: calls.some((call) => call.mayPublish),
    };
    this.#known.set(script, traits);
    return traits;
  }
}
