import { byteText, ProtocolError } from '@memdb/protocol';
import type { LongCall } from '../../collections/executor.js';
import type { PeerQuestions } from '../../messages/peer-questions.js';
import { Rights } from '../../model/rights.js';
import { Span } from '../../model/span.js';
import { RedisError } from '../commands/core/reply.js';
import type { SlowScript, SlowScriptsRequest } from '../commands/core/scripts.js';
import { unboundWords } from '../commands/functions/function-calls.js';
import type { CommandThreads } from './command-threads.js';
import { decodeCommands, takeRights } from './sent-commands.js';

/** What the question between nodes begins with. The request follows as JSON. */
const QUESTION = 'scripts ';
const [WORDS_MAX, WORD_BYTES_MAX] = [32, 256];

export type Peers = Pick<PeerQuestions, 'ask' | 'nodeAnswerer'>;

/** Lists and kills the scripts in the threads of all nodes, also of those without a Redis endpoint. */
export class SlowScripts {
  readonly #threads: CommandThreads;
  readonly #peers: Peers | undefined;

  constructor(threads: CommandThreads, peers: Peers | undefined) {
    this.#threads = threads;
    this.#peers = peers;
    if (peers !== undefined) peers.nodeAnswerer = (question) => this.#answerPeer(question);
  }

  async ask(request: SlowScriptsRequest): Promise<SlowScript[]> {
    const [own, peers] = [this.#answer(request), this.#peers];
    if (peers === undefined && request.kills && own.length === 0)
      throw new RedisError("ERR the scripts of nodes cannot be killed from here; send this to any node's Redis port");
    if (peers === undefined) return own;
    const question = Buffer.from(QUESTION + JSON.stringify(request));
    const answers = await new Promise<Uint8Array[]>((resolve) => peers.ask(question, resolve));
    return [...own, ...answers.flatMap((answer): SlowScript[] => JSON.parse(Buffer.from(answer).toString()))];
  }

  #answerPeer(question: Uint8Array): Uint8Array | undefined {
    if (byteText(question.subarray(0, QUESTION.length)) !== QUESTION) return undefined;
    let request: SlowScriptsRequest;
    try {
      const { ofFunctions, kills, rights } = JSON.parse(Buffer.from(question.subarray(QUESTION.length)).toString());
      request = {
        ofFunctions,
        kills,
        rights: rights === undefined ? undefined : new Rights(rights.keyId, rights.grants),
      };
    } catch {
      throw new ProtocolError('bad-request', 0, 'a question about scripts is malformed');
    }
    return Buffer.from(JSON.stringify(this.#answer(request)));
  }

  #answer(request: SlowScriptsRequest): SlowScript[] {
    const command = request.ofFunctions ? 'FUNCTION' : 'SCRIPT';
    return this.#threads.runningScripts.flatMap(({ call, stop }) => {
      const script = describe(call, request);
      if (script !== undefined && request.kills)
        stop(new RedisError(`ERR Script killed by user with ${command} KILL, and nothing was changed`));
      return script ?? [];
    });
  }
}

/** A restricted key finds its own scripts, and those of a database in which it may write everything. */
function describe({ commands, facts }: LongCall, { ofFunctions, rights }: SlowScriptsRequest): SlowScript | undefined {
  const sent = decodeCommands(new Span().pointToWholeArray(commands));
  const sender = takeRights(sent)?.owner;
  if (rights !== undefined && rights.owner !== sender && !rights.allowsAll('write', facts.database)) return undefined;
  const words = sent
    .map(({ name, args }) => (ofFunctions ? unboundWords(name, args) : /^eval/i.test(name) ? [name] : undefined))
    .find(Boolean);
  return (
    words && { beganAtMs: facts.nowMs, words: words.slice(0, WORDS_MAX).map((word) => word.slice(0, WORD_BYTES_MAX)) }
  );
}
