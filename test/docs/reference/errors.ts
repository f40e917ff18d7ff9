import { ErrorCode, type ErrorCodeName, errorDefaults } from '@memdb/protocol';
import { page, table } from './markdown.js';

type Advice = readonly [meaning: string, remedy: string];

const REPEAT = 'Repeat the call later';
const SETTLE = '[Settle the outcome](#an-unknown-outcome)';

const OF_CLIENTS: Readonly<Record<ErrorCodeName, Advice>> = {
  'bad-request': [
    'An argument or option is wrong, a value does not match its schema, or the call is not allowed in a transaction',
    'Correct the program. The message names the fault',
  ],
  'authentication-failed': [
    'The nodes do not know the access key, or its secret or role is wrong',
    "Check the URL. After [a rotation](../guide/bad-day.md#a-secret-has-leaked), `memdb app show` prints an application's new one",
  ],
  'not-permitted': [
    'The access key lacks the right for this key or call',
    'Use a key that has [the right](rights.md#what-needs-which-right)',
  ],
  'unsupported-version': [
    'The client or the cluster is too old for the other',
    '[Upgrade](upgrading.md) the older one',
  ],
  'frame-too-large': ['A request is larger than a node accepts', 'Send less in one call'],
  'tls-failed': [
    'Only one side uses TLS, or the client does not trust the certificate',
    'Check `ca` or `tls=true` in [the URL](client.md#connecting), and that [the certificate](tls.md) names the host and has not expired',
  ],
  'key-empty': ['A key or name is empty', 'Give it at least one byte'],
  'key-too-large': ['A key is longer than `limits.max_key`', 'Shorten it, as by a hash'],
  'value-too-large': [
    'A value or a commit is larger than `limits.max_value`, or [a space](spaces.md#limits) or [a job](jobs.md#limits) would pass a limit',
    'Split the data over more keys, commits or spaces',
  ],
  'batch-too-large': [
    'A call has too many elements, or its answer would be too long',
    'Send or ask for fewer. Read a large collection with `scan`',
  ],
  unavailable: [
    'No node answers, or too few replicas of the key do',
    'Check the addresses, and [the health of the cluster](runbooks.md#memdbquorumlost). Then repeat the call',
  ],
  overloaded: [
    'A node has too much work in progress',
    'Let some calls finish before you repeat it, and [find the load](../guide/bad-day.md#everything-is-slow)',
  ],
  timeout: [
    'The call did not end within its `timeoutMs`',
    `${SETTLE}. If it recurs, [find what is slow](../guide/bad-day.md#everything-is-slow), or raise \`timeoutMs\``,
  ],
  'connection-lost': ['A connection ended before the answer, and [a retry was not safe](client.md#errors)', SETTLE],
  'wrong-epoch': [
    'The client and a node did not agree in time on which nodes hold the key',
    `${REPEAT}. If it lasts, [a node is behind](runbooks.md#memdbepochsdiffer)`,
  ],
  'not-founded': [
    'The node waits for others, to form the cluster or to confirm its restart',
    'Start the other nodes. The `/readyz` of this one says what it waits for',
  ],
  'shutting-down': ['The node is stopping', REPEAT],
  'storage-full': ["A node's disk is full", '[Free disk space](runbooks.md#the-disk-is-full), and repeat the call'],
  'memory-full': [
    'The application or a node is at its memory limit, or [the index of a range](ranges.md#the-index) has no room',
    'Delete data, or raise the limit of [the application](../guide/bad-day.md#an-application-is-full) or [the node](../guide/bad-day.md#a-node-is-full)',
  ],
  'clock-ahead': [
    "A stamp is too far ahead of the node's Lamport clock, as with the session token of another cluster",
    `${REPEAT}. If it lasts, connect without the option \`token\``,
  ],
  'not-replica': ['The node does not hold the key, and may not forward the call', REPEAT],
  'storage-failed': [
    'A node could not write to its disk, and is about to exit',
    `${SETTLE}, and [look at that node](runbooks.md#a-node-ended-by-itself)`,
  ],
  'counter-overflow': ['A counter would leave the range of 64 bits, or has left it', 'Subtract, or delete the counter'],
  'no-number': ['An add has met a value that is no 64-bit integer', 'Set the key to a decimal integer, or delete it'],
  'wrong-type': [
    'The key holds another type, such as a collection, a space or a lock, or its value does not match the schema',
    'Use the calls of that type or another key, or let the schema accept the stored value',
  ],
  'serial-key': [
    'Between nodes only: a plain write has met [a serial key](guarantees.md#serial-keys)',
    'None is needed, since the node repeats it as a serial one',
  ],
  'not-supported': [
    'This call does not exist for this kind of data, or the cluster has not yet switched to the format that it needs',
    'Follow the message. During an upgrade, [finish that](upgrading.md)',
  ],
  'operation-forgotten': [
    'A reply was lost, and the key [no longer remembers](guarantees.md#retries-are-exact) what became of that attempt',
    SETTLE,
  ],
  'snapshot-lost': [
    'A loop over a space has lost [its moment](ranges.md#one-moment), and the unread keys have changed',
    'Begin again, or pass `snapshot: false`',
  ],
  'wrong-cluster': ['An address leads to a node of another cluster', 'Correct the URL, or the seeds of the node'],
  'duplicate-node': [
    'Between nodes only: two have one identity or address, or one lacks the format of the cluster',
    'See [a node does not start](runbooks.md#a-node-does-not-start)',
  ],
  'same-node': ['Between nodes only: a node has dialed itself', 'None is needed if a node is among its own seeds'],
  'client-closed': ['The program has closed the client', 'Await your calls before `close`'],
  aborted: ["The call's `signal` has fired, or the call was cancelled or overtaken", SETTLE],
  'queue-full': [
    'The client has more than `maxQueued` waiting calls, or too many watches',
    'Await some calls before you make more, or end some watches',
  ],
  'out-of-bounds': [
    'A [`tx.add`](transactions.md#numbers-and-collections) would pass its `min` or `max`',
    'Treat it as the answer no, such as "out of stock"',
  ],
  duplicate: [
    'Two rows would have the same values in [a unique index](tables.md#unique-indexes)',
    'Choose other values. The `index` and `ids` of the error name the rows',
  ],
  'index-building': [
    'An index was not complete within `timeoutMs`',
    'Repeat the call, which goes on building. [`prepare`](tables.md#adding-and-changing-indexes) builds it beforehand',
  ],
  'lease-lost': [
    'This attempt of a job no longer has its lease',
    'Let the handler throw. If it recurs, do not block the event loop, or raise [`leaseMs`](jobs.md#workers)',
  ],
  'too-late': [
    'A job has called `once` more than seven days after it was first due',
    '[Settle the job by hand](operating-jobs.md#too-late-for-once)',
  ],
};

export const OF_MANAGERS: Readonly<Record<string, Advice>> = {
  'not-authenticated': ['The bearer token is missing, expired or revoked', 'Log in again'],
  'wrong-key': ['The access key of a login is wrong', 'Correct it'],
  'too-many-logins': ['Too many logins have failed', 'Wait for as long as the message says'],
  'not-found': ['There is no such route or thing', 'Correct the path'],
  'method-not-allowed': ['The route has no such method', 'Use one of the header `Allow`'],
  'body-too-large': ["The request's body is too long", 'Send less in one request'],
  'no-such-key': ['The key or space is absent', 'Treat it as the answer'],
  'key-exists': ['The key has a value already', 'Use the route that replaces it'],
  'condition-failed': ['`If-Match` or `If-None-Match` does not hold', 'Read the key again, and decide anew'],
  expired: ['The value whose expiry was to be kept has expired', 'Say when the new value expires'],
  'idempotency-key-reused': ['That `Idempotency-Key` came with another request before', 'Use a new one'],
  'no-client-key': ["The manager's keys file has no key of the role `client`", "Give it a node's keys file"],
  'no-such-node': ['The cluster has no such node', 'Take a number from the list of nodes'],
  'node-dead': ['A dead node cannot leave', '[Remove or replace it](runbooks.md#a-node-is-dead)'],
  'room-unknown': [
    'It is not known whether the data would fit after a reconfiguration',
    'Mend what `memdb status` names',
  ],
};

function rowOf(code: ErrorCodeName): string[] {
  const { outcome, retryable } = errorDefaults(code);
  const [meaning, remedy] = OF_CLIENTS[code];
  return [`\`${code}\``, meaning, `\`${outcome}\``, retryable ? 'yes' : 'no', remedy];
}

export function errorsPage(): string {
  const codes = (Object.keys(ErrorCode) as ErrorCodeName[]).sort();
  const ofManagers = Object.entries(OF_MANAGERS).map(([code, advice]) => [`\`${code}\``, ...advice]);
  return page('Errors', [
    'A failed call has a `code`, which never changes its meaning, and a message for people. Its **outcome** is `not-applied` if the call had no effect and will have none, and otherwise `unknown`. It is **retryable** if the same call may succeed later. [The client](client.md#errors) has then retried it already, where that is safe.',
    'The table has the usual values, so **test those of the error itself**. For example, a call that times out before it is sent is `not-applied`, and a `setMany` of which one key is refused is `unknown`.',
    table(['code', 'meaning', 'outcome', 'retryable', 'remedy'], codes.map(rowOf)),
    '## An unknown outcome',
    [
      '1. If the call is [safe to repeat](guarantees.md#writes), repeat it.',
      '2. Otherwise pass the `operationId` of the error to [`db.resolve`](../guide/first-program.md#when-a-call-fails) at once. It answers `applied`, `not-applied` or `unknown`.',
      '3. If that cannot tell either, read the data before you decide. [A receipt](../guide/recipes.md#a-payment-that-counts-once) makes that easy.',
    ].join('\n'),
    '## HTTP and REST',
    '[The manager](manager.md#rest) passes those codes on, and refuses some requests by itself. These have no effect:',
    table(['code', 'meaning', 'remedy'], ofManagers),
    '## Redis clients and the command line',
    'Redis clients get [the errors of Redis](redis.md#errors). The command `memdb` has further codes, whose messages say what to do, and [an exit code](commands.md#exit-codes) for each kind of failure.',
  ]);
}
