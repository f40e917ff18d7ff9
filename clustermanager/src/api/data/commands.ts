import { z } from '@hono/zod-openapi';
import { type Client, MemDbError } from '@memdb/client';
import { inexactNumber, jsonParts, storedText } from '@memdb/protocol';
import { describeCluster } from '../../cluster/describe.js';
import { type DataContext, getDataClient } from '../../data/data-context.js';
import {
  BATCH_OPERATIONS_MAX,
  COMMAND_ARGUMENT_BYTES,
  DATABASE_NUMBER_MAX,
  UNRESERVED_ARGUMENTS_MAX,
} from '../../limits.js';
import type { CallerLog, CommandReply, CommandRunner, CommandWords } from '../../options.js';
import { checkedText, JSON_LIMITS } from '../../requests/json-text.js';
import { ApiError, badRequest, dataProblemOf } from '../../requests/problem.js';
import type { Api, DataRequest } from '../environment.js';
import { jsonBody, noQuery, responses, route, validate } from '../route-parts.js';
import { limitJson } from './bodies.js';
import { spaceQuery } from './data-schemas.js';
import { callerOf } from './keys-caller.js';
import { ReplyBudget } from './reply-budget.js';

const commandSchema = z
  .array(z.unknown())
  .min(1, 'it is a command of Redis, such as ["SET","user:1","Ada"]')
  .openapi({ type: 'array', items: {}, example: ['SET', 'user:1', 'Ada'] });
const commandsSchema = z
  .array(commandSchema)
  .min(1)
  .max(BATCH_OPERATIONS_MAX)
  .openapi({
    example: [
      ['INCR', 'visits'],
      ['GET', 'user:1'],
    ],
  });

const resultSchema = z.object({ result: z.unknown().openapi({ description: 'of any type' }) }).openapi('CommandResult');
const resultsSchema = z.array(z.object({ result: z.unknown().optional(), error: z.string().optional() }));

const DATABASE_ADVICE = `it is a number from 0 to ${DATABASE_NUMBER_MAX}`;
const databaseSchema = z.object({
  database: z
    .string()
    .refine((digits) => Number(digits) <= DATABASE_NUMBER_MAX, DATABASE_ADVICE)
    .openapi({ param: { name: 'database', in: 'path' }, pattern: '^[0-9]+$', example: '16' }),
});

interface CommandRoute {
  readonly path: string;
  readonly operationId: string;
  readonly summary: string;
}

/** Each route exists twice: for database 0 or a space, and after the number of a database, as in `/16/pipeline`. */
function inEachDatabase({ path, operationId, summary }: CommandRoute) {
  const numbered = {
    path: `/{database{[0-9]+}}${path === '/' ? '' : path}`,
    operationId: `${operationId}InDatabase`,
    summary: `${summary}, in a numbered database`,
  };
  return [
    { place: { method: 'post', path, operationId, summary }, parameters: { query: spaceQuery } },
    { place: { method: 'post', ...numbered }, parameters: { query: noQuery, params: databaseSchema } },
  ] as const;
}

function singleCommandRoutes(named: CommandRoute) {
  return inEachDatabase(named).map(({ place, parameters }) => ({
    ...place,
    request: { ...parameters, body: jsonBody(commandSchema) },
    responses: responses(resultSchema, 'what the command answers'),
  }));
}

function multiCommandRoutes(named: CommandRoute) {
  return inEachDatabase(named).map(({ place, parameters }) => ({
    ...place,
    request: { ...parameters, body: jsonBody(commandsSchema) },
    responses: responses(resultsSchema, 'a result or an error for each'),
  }));
}

/**
 * Registers routes that run Redis commands over HTTP, compatible with Upstash's REST clients. The commands are
 * implemented in `src/redis/commands/`, and passed in as `options.commands`.
 */
export function registerCommands(api: Api, context: DataContext): void {
  const limit = limitJson(context, JSON_LIMITS.commands);
  const keyCount = (): number => {
    const facts = { name: '', lastError: '', nowMs: context.world.wallMs() };
    return describeCluster(context.watcher, facts).keys;
  };
  /** By database. A client serves one client key, or the tokens that may do everything. */
  const runnersOfClients = new WeakMap<Client, CommandRunner[]>();
  const commands = async (request: DataRequest): Promise<CommandRunner> => {
    const database = Number(request.req.param('database') ?? 0);
    const { principal, space } = callerOf(request, validate(spaceQuery, request.req.query()));
    const db = await getDataClient(context, principal);
    const runners = runnersOfClients.getOrInsert(db, []);
    runners[database] ??= context.options.commands(db, keyCount, database, principal.clientKeyId);
    return space === undefined ? runners[database] : runners[database].inSpace(space);
  };
  /** Reserves memory if a request has very many command arguments, and returns the memory budget for its replies. */
  const reserveReplyBudget = (request: DataRequest, asked: readonly (readonly unknown[])[]): ReplyBudget => {
    const words = asked.reduce((sum, { length }) => sum + length, 0);
    context.budget.reserveIfLarge(request.env?.outgoing, (words - UNRESERVED_ARGUMENTS_MAX) * COMMAND_ARGUMENT_BYTES);
    return new ReplyBudget(context.budget, request.env?.outgoing);
  };
  const logOf = (request: DataRequest): CallerLog => {
    const { name, address } = request.get('actor');
    return (event, fields) => context.options.telemetry.log('warn', event, { ...fields, key: name, remote: address });
  };

  const single = {
    path: '/',
    operationId: 'runCommand',
    summary: 'Runs a command of Redis, as clients of Upstash send it',
  };
  for (const one of singleCommandRoutes(single)) {
    api.openapi(route({ ...one, middleware: limitJson(context, JSON_LIMITS.command) }), async (request) => {
      const budget = reserveReplyBudget(request, [request.req.valid('json')]);
      const [reply = null] = await (await commands(request)).run(
        [parseCommand(await request.req.text())],
        budget,
        logOf(request),
      );
      if (reply instanceof Error) return commandErrorResponse(request, reply) as never;
      return budget.answer({ result: replyToJson(reply, wantsBase64Replies(request)) }) as never;
    });
  }

  const pipeline = { path: '/pipeline', operationId: 'runCommands', summary: 'Runs many commands of Redis' };
  for (const one of multiCommandRoutes(pipeline)) {
    api.openapi(route({ ...one, middleware: limit }), async (request) => {
      const budget = reserveReplyBudget(request, request.req.valid('json'));
      // Clients put unrelated calls into one pipeline, so a command that cannot be sent fails alone.
      const asked = jsonParts(await request.req.text()).map(({ source }) => parseCommandOrError(source));
      const validCommands = asked.filter((words): words is CommandWords => !(words instanceof Error));
      const answered = (await (await commands(request)).run(validCommands, budget, logOf(request))).values();
      const replies = asked.map((words) => (words instanceof Error ? words : (answered.next().value ?? null)));
      return budget.answer(resultsOf(replies, wantsBase64Replies(request))) as never;
    });
  }

  const transaction = {
    path: '/multi-exec',
    operationId: 'runTransaction',
    summary: 'Runs commands of Redis as a transaction',
  };
  for (const one of multiCommandRoutes(transaction)) {
    api.openapi(route({ ...one, middleware: limit }), async (request) => {
      const budget = reserveReplyBudget(request, request.req.valid('json'));
      const asked = jsonParts(await request.req.text()).map(({ source }) => parseCommand(source));
      const replies = await (await commands(request)).transact(asked, budget, logOf(request));
      if (replies instanceof Error) return commandErrorResponse(request, replies) as never;
      return budget.answer(resultsOf(replies, wantsBase64Replies(request))) as never;
    });
  }
}

/** Parses a command's name and arguments from its JSON text. Throws ApiError. */
function parseCommand(json: string): CommandWords {
  return jsonParts(json).map(({ source }) => new Uint8Array(Buffer.from(checkedText(argumentText(source)))));
}

/** Converts a command argument from JSON source to text. Integers written as 60.0 or 1e3 become plain digits. */
function argumentText(source: string): string {
  const isWhole = Number.isSafeInteger(Number(source)) && inexactNumber(source) === undefined;
  return isWhole ? `${Number(source)}` : storedText(source);
}

function parseCommandOrError(json: string): CommandWords | Error {
  try {
    return parseCommand(json);
  } catch (error) {
    if (error instanceof ApiError) return new Error(`ERR ${error.message}`);
    throw error;
  }
}

/** Whether the request's `Upstash-Encoding` header asks for replies in base64. */
function wantsBase64Replies(request: DataRequest): boolean {
  return request.req.header('Upstash-Encoding') === 'base64';
}

function resultsOf(replies: readonly CommandReply[], isBase64: boolean): object {
  return replies.map((reply) =>
    reply instanceof Error ? { error: reply.message } : { result: replyToJson(reply, isBase64) },
  );
}

function replyToJson(reply: CommandReply, isBase64: boolean): unknown {
  const encoded = (bytes: Uint8Array | string): string => Buffer.from(bytes).toString(isBase64 ? 'base64' : 'utf8');
  if (reply === null || typeof reply === 'number') return reply;
  // Most programs lose digits of JSON numbers above 2^53.
  if (typeof reply === 'bigint') return Number.isSafeInteger(Number(reply)) ? Number(reply) : encoded(`${reply}`);
  if (typeof reply === 'string' || reply instanceof Uint8Array) return encoded(reply);
  if (reply instanceof Error) return encoded(reply.message);
  // Clients expect "OK" unencoded.
  if ('status' in reply) return reply.status === 'OK' ? 'OK' : encoded(reply.status);
  return reply.map((item) => replyToJson(item, isBase64));
}

function commandErrorResponse(request: DataRequest, refusal: Error): Response {
  const { cause, message } = refusal;
  // A script's refusal arrives as text alone.
  const ofText = message.startsWith('NOPERM ') ? new ApiError(403, 'not-permitted', message) : badRequest(message);
  const error = cause instanceof MemDbError ? cause : ofText;
  const { problem, headers } = dataProblemOf(error);
  const outcome = 'hasWritten' in refusal ? 'unknown' : problem.outcome;
  return request.body(JSON.stringify({ error: message, ...problem, outcome }), problem.status as 400, {
    'Content-Type': 'application/problem+json',
    ...headers,
  });
}
