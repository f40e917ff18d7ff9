import { read } from '../../docs/repository-files.js';

/** The code blocks of "Going to production", in their order. debian.extended.test.ts covers the first. */
const NAMES = [
  'package',
  'init',
  'install',
  'application',
  'program',
  'identity',
  'target',
  'backup',
  'restore',
  'prometheus',
  'add',
  'move',
  'renew',
  'authority',
  'new certificates',
] as const;

/** The text of a code block. Throws if the page has one that the tests do not know. */
export function block(name: (typeof NAMES)[number]): string {
  const blocks = [...read('docs/production.md').matchAll(/^```\w+\n(.*?)\n```/gms)].map(([, body]) => body);
  if (blocks.length !== NAMES.length) throw new Error(`the page has ${blocks.length} blocks, not ${NAMES.length}`);
  return blocks[NAMES.indexOf(name)];
}

/** A here-document with this text. */
export const input = (text: string): string => `<<'END'\n${text}\nEND`;

/** A script for `runOnSite` that follows the page until the application has written and read a key. */
export const untilServing: string = `for host in 10.0.0.{1..4}; do machine $host $host/24; done
get() { curl --silent --show-error --fail --noproxy '*' --cacert orders/ca.pem "$1"; }
${block('init')}
${block('install')}
for host in 10.0.0.{1..3}; do eventually get https://$host:10100/readyz; done
${block('application')} > urls
set -a; . ./urls; set +a; unset MEMDB_URL
says '^memdb 600 memdb 600 root 644 root 644 root 644 $' \\
  ssh 10.0.0.1 "stat --printf '%U %a ' /etc/memdb/{keys.toml,key.pem,memdb.toml,cert.pem,ca.pem}"
says 'of the package' ssh 10.0.0.1 cat /etc/memdb/keys.toml.~1~
cp orders/ca.pem .
cat > shop.mjs ${input(`${block('program')}\nconsole.log(await redis.get('order:1'));\nprocess.exit();`)}
says '^paid$' timeout 60 node shop.mjs`;
