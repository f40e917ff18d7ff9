/** The process that runs loads of Redis commands against one server or cluster. */
import { PipelineGenerator } from './pipeline-generator.js';
import { serveJobs } from './serve-jobs.js';

const generator = new PipelineGenerator(process.env.MEMDB_BENCH_PASSWORD);

serveJobs((job) => generator.run(job));
