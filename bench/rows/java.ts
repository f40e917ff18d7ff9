import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { GENERATOR_CORE, versionOf } from '../children.js';
import { type Context, skip } from '../context.js';
import { GeneratorHandle, startClient } from '../generators/generator-handle.js';
import { startMemdb } from '../peers/memdb.js';
import { KEYS } from './beside-redis.js';
import { closedRounds, prepare, type Side } from './rounds.js';
import { rowOfRounds } from './row.js';

const BUILD = fileURLToPath(new URL('../../../clients/java/build.sh', import.meta.url));
const JAVA_PROCESS = fileURLToPath(new URL('../generators/java-process.js', import.meta.url));
const CALLERS = 64;
/** The compiler of the JVM shares one core with the callers, and is not done after the usual three seconds. */
const WARM_SECONDS = 10;

/** The Java client beside the TypeScript client, against the same node. */
export async function javaRows(context: Context): Promise<void> {
  const version = versionOf('javac', ['-version']);
  if (version === undefined) return skip(context, 'javac', 'apt-get install default-jdk-headless');
  const { children, options } = context;
  context.notes.push(`in the rows of Java, "MemDB" is the Java client (${version})`);
  const directory = children.makeDirectory('java');
  const jar = execFileSync(BUILD, [directory], { encoding: 'utf8' }).trim();
  const node = await startMemdb(children, { durability: 'none', nodes: 1, profileDirectory: options.profileDirectory });
  const theirs: Side = { generator: startClient(children, 'memdb', GENERATOR_CORE, node.url), pids: node.pids };
  await theirs.generator.ask({ kind: 'fill', first: 0, count: KEYS, depth: CALLERS });
  for (const style of ['futures', 'threads']) {
    const where = { core: GENERATOR_CORE, env: { MEMDB_BENCH_URL: node.url } };
    const generator = new GeneratorHandle(children, `java-${style}`, [JAVA_PROCESS, jar, style, directory], where);
    const ours: Side = { generator, pids: node.pids };
    for (const operation of ['get', 'set'] as const) {
      const title = `Java client ${operation}, ${CALLERS} ${style}`;
      context.progress(title);
      await prepare([ours, theirs], operation, KEYS);
      const rounds = await closedRounds(context, ours, theirs, CALLERS, CALLERS, WARM_SECONDS);
      context.rows.push(rowOfRounds(title, 'TypeScript client', rounds, {}, 'client'));
    }
    await generator.stop();
  }
  await theirs.generator.stop();
  await node.stop();
}
