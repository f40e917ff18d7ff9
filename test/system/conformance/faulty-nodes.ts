import {
  Consistency,
  counterHash,
  decodeSerialAdd,
  decodeSerialRequest,
  ErrorCode,
  type ErrorCodeName,
  encodeCasReply,
  errorDefaults,
  keyHash,
  MemDbError,
  Opcode,
  type OperationId,
  partitionOfHash,
  RequestOption,
} from '@memdb/protocol';
import type { FakeCluster, FakeRequest } from '../../harness/support/fake-server.js';
import { serve } from './answers.js';
import type { Case } from './cases.js';
import { commandsReply, offerNothing, offerOf } from './space-answers.js';

/** Injects the faults of one case into its requests, and records the requests in the notation of cases.txt. */
export class FaultyNodes {
  readonly requests: string[] = [];
  /** Resolves when a node has got the first request. */
  readonly firstRequest: Promise<void>;
  readonly #cluster: FakeCluster;
  readonly #case: Case;
  readonly #ids: string[] = [];
  /** The node that has left a get or a set unanswered. It ignores pings too, since those stay with a node that answers those. */
  #silentNode = 0;
  /** Once the case's one job is offered, the polls of its worker are not recorded. */
  #hasOffered = false;
  #firstOpcode: number | undefined = undefined;
  /** A fault that is deferred until the next request. */
  #deferredFault: (() => void) | undefined = undefined;

  constructor(cluster: FakeCluster, one: Case) {
    this.#cluster = cluster;
    this.#case = one;
    cluster.format = one.format;
    cluster.values.set(Buffer.from(one.key).toString('latin1'), Buffer.from('old'));
    this.firstRequest = new Promise((resolve) => {
      for (const server of cluster.servers) {
        server.script = (request) => {
          if (request.opcode === Opcode.ping && this.#silentNode === server.number) return 'handled';
          if (request.opcode === Opcode.topology || request.opcode === Opcode.ping) return undefined;
          if (request.opcode === Opcode.jobOffers && this.#hasOffered) offerNothing(request);
          else this.#onRequest(request);
          resolve();
          return 'handled';
        };
      }
    });
  }

  #onRequest(request: FakeRequest): void {
    const { faults } = this.#case;
    const last = faults.at(-1);
    const fault = faults[this.requests.length] ?? (last?.endsWith('*') === true ? last : undefined);
    this.requests.push(this.#nameOf(request));
    this.#deferredFault?.();
    this.#deferredFault = undefined;
    this.#injectFault(request, fault?.replace(/\*$/, '') ?? 'serve');
  }

  #injectFault(request: FakeRequest, fault: string): void {
    const { session } = request;
    const [name, code = name] = fault.split(':');
    switch (name) {
      case 'silence':
        if (request.opcode === Opcode.get || request.opcode === Opcode.set) this.#silentNode = request.server.number;
        return;
      case 'serve':
        this.#hasOffered ||= request.opcode === Opcode.jobOffers;
        if (request.opcode === Opcode.jobOffers) session.sendBody(request, offerOf(this.#case.key));
        else serve(request);
        return;
      case 'reply':
        session.sendBody(request, commandsReply(request, code));
        return;
      case 'mismatch':
        session.sendBody(
          request,
          encodeCasReply({ stamp: { counter: 1, node: 1 }, applied: false, actual: undefined }),
        );
        return;
      case 'drop':
        session.connection.destroy();
        return;
      case 'cut-reply':
        session.sendBody(request, new Uint8Array(3));
        return;
      case 'stray-reply':
        session.sendStamp({ ...request, correlation: request.correlation ^ 0x4000 }, true);
        return;
      case 'other-opcode':
        session.sendStamp({ ...request, opcode: Opcode.contains }, true);
        return;
      case 'goodbye-and-close':
        session.sendGoodbye('shutting-down');
        session.connection.end();
        return;
      case 'goodbye-and-serve':
        session.sendGoodbye('shutting-down');
        serve(request);
        return;
      case 'item':
        session.sendBatch(request, () => ({ kind: 'error', error: refusalOf(code) }));
        return;
      case 'late':
        this.#deferredFault = (): void => this.#injectFault(request, code);
        return;
      default: {
        const refusal = refusalOf(code);
        session.sendError(request, refusal.code, { outcome: refusal.outcome });
      }
    }
  }

  #nameOf(request: FakeRequest): string {
    const { owners, replicas } = this.#cluster.topology();
    const first = this.#partition(request) * replicas;
    let name = 'abc'[owners.subarray(first, first + replicas).indexOf(request.server.number)];
    const { id, isRepeated } = serialOf(request);
    if (id !== undefined) {
      const text = JSON.stringify(id);
      if (!this.#ids.includes(text)) this.#ids.push(text);
      name += `#${this.#ids.indexOf(text) + 1}`;
    }
    if (isRepeated || request.terms.floor !== 0) name += '+';
    this.#firstOpcode ??= request.opcode;
    if (request.opcode === this.#firstOpcode) return name;
    return `${name}:${Object.entries(Opcode).find(([, number]) => number === request.opcode)?.[0]}`;
  }

  /** The partition to whose replicas the client should send this request. */
  #partition({ opcode, body }: FakeRequest): number {
    const { hashSeed, partitions } = this.#cluster;
    const key = new TextEncoder().encode(this.#case.key);
    const view = new DataView(key.buffer);
    if (opcode === Opcode.scan) return 0;
    if (opcode === Opcode.watch) return keyHash(key, view, 0, key.length, 0) % partitions;
    const resolvesAdd = opcode === Opcode.resolve && (body[1] & RequestOption.counter) !== 0;
    const hash = opcode === Opcode.counterAdd || opcode === Opcode.counterGet || resolvesAdd ? counterHash : keyHash;
    return partitionOfHash(hash(key, view, 0, key.length, hashSeed), partitions);
  }
}

function refusalOf(fault: string): MemDbError {
  const code = fault.replace(/!$/, '') as ErrorCodeName;
  if (!(code in ErrorCode)) throw new Error(`there is no fault ${fault}`);
  const isUnknown = (errorDefaults(code).outcome === 'unknown') !== fault.endsWith('!');
  return new MemDbError(code, 'Refused.', { outcome: isUnknown ? 'unknown' : 'not-applied' });
}

function serialOf({ opcode, body }: FakeRequest): { id: OperationId | undefined; isRepeated: boolean } {
  if (opcode === Opcode.scan || opcode === Opcode.jobOffers || body[0] !== Consistency.serial)
    return { id: undefined, isRepeated: false };
  const view = new DataView(body.buffer);
  if (opcode === Opcode.counterAdd) return decodeSerialAdd(body, view, 0, body.length);
  return decodeSerialRequest(body, view, 0, body.length, opcode === Opcode.cas, opcode !== Opcode.resolve);
}
