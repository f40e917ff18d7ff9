import type { z } from '@hono/zod-openapi';
import { ClusterJobs, type StoppedJob, type StoppedState } from '@memdb/client/tools';
import { keyPrefixOf } from '@memdb/protocol';
import type { Context } from 'hono';
import { dataLink, type ManagerContext } from '../../context.js';
import {
  changedJobsSchema,
  chosenJobsQuery,
  failedJobsQuery,
  jobCountSchema,
  jobListSchema,
  queueListSchema,
  queueQuery,
  queuesQuery,
  stoppedJobsQuery,
} from '../../requests/job-schemas.js';
import { throwAsUnknown } from '../../requests/problem.js';
import { idempotencyHeader } from '../../requests/schemas.js';
import { auditKey, runAction } from '../action.js';
import type { Api, ApiEnvironment } from '../environment.js';
import { requireApplication } from '../key-place.js';
import { noBody, responses, route } from '../route-parts.js';
import { REPORT_TIMEOUT } from './inspection.js';

type Choice = z.infer<typeof queuesQuery> & { readonly queue?: string; readonly id?: string | undefined };

const JOBS_LISTED = 100;

const queuesRoute = route({
  method: 'get',
  path: '/queues',
  operationId: 'listQueues',
  summary: 'The waiting, running, failed and held jobs of each queue, and the age of the oldest',
  request: { query: queuesQuery },
  responses: responses(queueListSchema, 'the queues that have jobs, by name'),
});

const listRoute = route({
  method: 'get',
  path: '/jobs',
  operationId: 'listJobs',
  summary: 'The failed or held jobs of a queue, or one failed job with its data',
  request: { query: chosenJobsQuery },
  responses: responses(jobListSchema, 'the first hundred, by space'),
});

const countRoute = route({
  method: 'get',
  path: '/jobs/count',
  operationId: 'countJobs',
  summary: 'Counts the jobs that a retry, a resumption or a deletion would change',
  request: { query: stoppedJobsQuery },
  responses: responses(jobCountSchema, 'their number'),
});

const change = {
  middleware: noBody,
  responses: responses(changedJobsSchema, 'it is done; after a failure a part may be, and it can be repeated'),
};

const retryRoute = route({
  ...change,
  method: 'post',
  path: '/jobs/retry',
  operationId: 'retryJobs',
  summary: 'Gives the failed jobs of a queue, or one of them, all their attempts again',
  request: { query: failedJobsQuery, headers: idempotencyHeader },
});

const resumeRoute = route({
  ...change,
  method: 'post',
  path: '/jobs/resume',
  operationId: 'resumeJobs',
  summary: 'Lets the held jobs of a queue run',
  request: { query: queueQuery, headers: idempotencyHeader },
});

const deleteRoute = route({
  ...change,
  method: 'delete',
  path: '/jobs',
  operationId: 'deleteJobs',
  summary: 'Deletes the failed or held jobs of a queue, or one failed job',
  request: { query: chosenJobsQuery, headers: idempotencyHeader },
});

export function registerJobs(api: Api, context: ManagerContext): void {
  const jobsOf = ({ application, queue, space }: Choice, options: { timeoutMs?: number } = {}): ClusterJobs =>
    new ClusterJobs(dataLink(context).open, {
      scope: application === undefined ? '' : keyPrefixOf(requireApplication(context, application).name),
      queue,
      space,
      nowMs: () => context.world.wallMs(),
      ...options,
    });
  const run = async (
    request: Context<ApiEnvironment>,
    name: string,
    choice: Choice,
    work: (jobs: ClusterJobs) => Promise<number>,
  ): Promise<never> => {
    const { application, queue = '', space, id } = choice;
    const jobs = jobsOf(choice);
    const act = async (): Promise<object> => {
      // Up to here a failure has changed nothing.
      await jobs.queues();
      return { jobs: await work(jobs).catch(throwAsUnknown), missing: jobs.missing };
    };
    const hashOf = (text: string): string => auditKey(Buffer.from(text)).keySha256;
    const fields = { application, queueSha256: hashOf(queue), spaceSha256: space && hashOf(space), job: id };
    return (await runAction(request, context, { name, fields, act })) as never;
  };
  api.openapi(queuesRoute, async (request) => {
    const jobs = jobsOf(request.req.valid('query'), REPORT_TIMEOUT);
    return request.json({ queues: await jobs.queues(), missing: jobs.missing }, 200);
  });
  api.openapi(listRoute, async (request) => {
    const { state, id, ...choice } = request.req.valid('query');
    const jobs = jobsOf(choice);
    const found = id === undefined ? await firstJobs(jobs, state) : [(await jobs.find(id)) ?? []].flat();
    return request.json(
      { jobs: found.slice(0, JOBS_LISTED), hasMore: found.length > JOBS_LISTED, missing: jobs.missing },
      200,
    );
  });
  api.openapi(countRoute, async (request) => {
    const { state, ...choice } = request.req.valid('query');
    const jobs = jobsOf(choice);
    return request.json({ ...(await jobs.count(state)), missing: jobs.missing }, 200);
  });
  api.openapi(retryRoute, (request) => {
    const choice = request.req.valid('query');
    return run(request, 'retry jobs', choice, (jobs) => jobs.retry(choice.id));
  });
  api.openapi(resumeRoute, (request) =>
    run(request, 'resume jobs', request.req.valid('query'), (jobs) => jobs.resume()),
  );
  api.openapi(deleteRoute, (request) => {
    const { state, ...choice } = request.req.valid('query');
    return run(request, 'delete jobs', choice, (jobs) =>
      state === 'held' ? jobs.deleteHeld() : jobs.deleteFailed(choice.id),
    );
  });
}

/** One more than is listed, if there are so many. They are without their data. */
async function firstJobs(jobs: ClusterJobs, state: StoppedState): Promise<Omit<StoppedJob, 'data'>[]> {
  const found: Omit<StoppedJob, 'data'>[] = [];
  for await (const { data: _, dataBase64: __, ...job } of jobs.list(state)) if (found.push(job) > JOBS_LISTED) break;
  return found;
}
