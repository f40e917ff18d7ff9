/** The processes that run longest. They start first, so that none of them ends alone beside an idle core. */
const LONGEST = /test-groups|kept-seeds|simulate\.long|java\.long/;
/** Tests execute much code a few times, and all cores are busy. */
const V8_FLAGS = ['--max-inlined-bytecode-size-cumulative=300', '--no-parallel-scavenge', '--min-semi-space-size=16'];

export default {
  files: ['dist/{test,test-groups}/**/*.test.js'],
  workerThreads: false,
  concurrency: 4,
  timeout: '5m',
  require: ['./dist/test/harness/support/end-process.js', './dist/test/harness/support/seed-properties.js'],
  nodeArguments: ['--enable-source-maps', ...V8_FLAGS],
  sortTestFiles: (one, other) => Number(LONGEST.test(other)) - Number(LONGEST.test(one)),
};
