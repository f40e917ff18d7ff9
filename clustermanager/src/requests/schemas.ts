import { z } from '@hono/zod-openapi';
import { bytesOfBase64, ELEMENTS_TYPES } from '@memdb/protocol';
import { strictObjectSchema } from './exact-schema.js';
import { storeFields, storeOptions } from './store-schemas.js';

// The schemas of the admin API, for validation and the OpenAPI document. Bodies and queries reject unknown fields.
const unixTimeSchema = z.number().int().describe('Unix milliseconds');

const loginKeySchema = z.string().min(1).max(1024).optional();

export const loginSchema = strictObjectSchema({
  adminKey: loginKeySchema.describe(
    'SECRET, ID:SECRET, or the memdb:// URL, of a key of role admin or viewer, or of an application',
  ),
  clientKey: loginKeySchema.describe(
    'the same of a key of role client: the token opens data alone, with the rights of the key',
  ),
  viewerKey: loginKeySchema.describe(
    'the same of a key of role viewer: the token opens the state of the cluster alone',
  ),
  applicationKey: loginKeySchema.describe(
    "the same of an application: the token opens that application's data and reports alone",
  ),
}).refine((keys) => Object.values(keys).filter((key) => key !== undefined).length === 1, {
  message: 'give adminKey or clientKey or viewerKey or applicationKey, one of them',
});

export const tokenSchema = z
  .object({
    token: z.string().describe('to be sent as Authorization: Bearer TOKEN'),
    expiresAtMs: unixTimeSchema,
    name: z.string().describe('id of the key'),
    role: z.enum(['admin', 'client', 'viewer', 'application']).describe('role of the key'),
    application: z.string().optional().describe('its name, with the role application'),
  })
  .openapi('Token');

export const pendingSchema = z
  .object({
    begunInEpoch: z.number().int(),
    isPaused: z.boolean(),
    reason: z.string().optional().describe('why it cannot go on'),
    changes: z.array(z.string()).describe('in words'),
    partitionsMoving: z.number().int().describe('partitions that get another replica'),
    copies: z.number().int().describe('replicas that these partitions have in the end; 0: no node has reported it yet'),
    copiesDone: z.number().int().describe('those that are complete; when all are, the new replicas take over'),
    bytesTaken: z.number().describe('by the new replicas so far'),
  })
  .openapi('PendingChange');

export const underWaySchema = z
  .object({
    text: z.string(),
    reason: z.string().describe('why it has not ended'),
    canAbort: z.boolean().describe('POST /topology/abort drops it, with all others of which this is true'),
  })
  .openapi('UnderWay');

export const limitSchema = z
  .object({
    name: z.string().describe('max_memory, max_entries, log, disk, max_connections or container'),
    unit: z.enum(['bytes', 'keys', 'connections']),
    used: z.number(),
    max: z.number(),
    state: z.enum(['ok', 'near', 'reached']).describe('reached: the node refuses writes, or connections'),
    evicts: z.boolean().describe('keys are evicted to stay within it'),
    message: z.string().describe('the limit and the remedy; empty when it is ok'),
  })
  .openapi('Limit');

const atomicDatabaseSchema = z
  .object({
    database: z.number().int().describe('its number, 16 to 255'),
    keys: z.number().int(),
    bytes: z.number().describe('of its keys and values, in one replica'),
    replicas: z.array(z.number().int()).describe('the nodes that own it, in the order of preference'),
    isRestoring: z.boolean().describe('it refuses commands until a restore has finished it'),
  })
  .openapi('AtomicDatabase');

export const clusterSchema = z
  .object({
    name: z.string(),
    id: z.string().optional(),
    epoch: z.number().int().describe('0: no node has reported it yet'),
    format: z.number().int().optional().describe('of the messages and logs of the nodes; it rises after an upgrade'),
    health: z.enum(['ok', 'degraded', 'critical', 'unknown']),
    reasons: z.array(z.string()).describe('why it is not ok, worst first'),
    warnings: z
      .array(z.string())
      .describe(
        'limits that are near, an unfinished upgrade, and requests that are refused; they do not change the health',
      ),
    partitions: z.number().int(),
    replicas: z.number().int().describe('replicas that each partition has'),
    replicationFactor: z.number().int(),
    zones: z
      .array(
        z.object({
          zone: z.string(),
          nodes: z.array(z.number().int()),
          lagSeconds: z.number().nullable().describe('age of the oldest write that it may lack'),
          lossStopsCluster: z.boolean(),
          holdsAllData: z.boolean().describe('whether it could be promoted alone'),
        }),
      )
      .describe('empty for a cluster of one zone'),
    underReplicated: z.number().int().describe('partitions of which a replica does not answer'),
    unavailable: z.number().int().describe('partitions of which no majority answers: no quorum'),
    nodes: z.object({ total: z.number().int(), up: z.number().int() }),
    keys: z.number().describe('approximate, of all databases'),
    databases: z
      .array(z.object({ database: z.number().int(), keys: z.number(), ...storeFields }))
      .describe('the Redis databases that have keys; approximate below 16'),
    atomicDatabases: z.array(atomicDatabaseSchema).describe('those that have keys'),
    liveBytes: z.number().describe('of all replicas'),
    residentBytes: z.number(),
    diskBytes: z.number(),
    operationsPerSecond: z.number(),
    failuresPerSecond: z.record(z.string(), z.number()).describe('by error code, over the last 10 seconds'),
    tightestLimit: z
      .object({ ...limitSchema.shape, node: z.number().int() })
      .optional()
      .describe('of all nodes: the one in the worst state, and among those the fullest'),
    conflicts: z.number().describe('since each node started'),
    repairs: z
      .object({
        byReads: z.number().describe('reads that gave stale replicas what they lacked'),
        byAudit: z.number().describe('versions that anti-entropy found missing and fetched'),
        ofDamage: z.number().describe('damaged records that were put right'),
      })
      .describe('since each node started'),
    lastBackupAtMs: unixTimeSchema
      .optional()
      .describe('when the last backup was completed; absent if no node knows of one'),
    pending: pendingSchema.nullable(),
    underWay: z.array(underWaySchema).describe('requests that wait, and other work that has not ended'),
    atMs: unixTimeSchema,
  })
  .openapi('Cluster');

export const peerLagSchema = z.object({
  number: z.number().int(),
  reachable: z.boolean(),
  state: z.string().optional(),
  stream: z.string().optional().describe('how its records reach that peer'),
  lagRecords: z.number().optional().describe('records that the peer has not acknowledged'),
});

export const nodeSchema = z
  .object({
    number: z.number().int(),
    id: z.string(),
    address: z.string(),
    http: z.string(),
    zone: z.string(),
    host: z.string(),
    weight: z.number(),
    standing: z.enum(['member', 'joining', 'departing']),
    state: z.enum(['up', 'starting', 'draining', 'unreachable', 'suspect', 'dead']),
    sinceMs: unixTimeSchema.describe('Unix milliseconds: since when it is in that state'),
    isSinceKnown: z.boolean().describe('false: at least since then; no node that answers knows more'),
    reason: z.string().optional().describe('why it is not up'),
    unheardBy: z.array(z.number().int()).describe('nodes that do not hear it'),
    heardAtMs: unixTimeSchema.optional().describe('Unix milliseconds of its last answer; what follows is from then'),
    version: z.string().optional(),
    generation: z.number().int().optional().describe('the restart count of the node'),
    pid: z.number().int().optional(),
    uptimeMs: z.number().optional(),
    epoch: z.number().int().optional(),
    share: z.number().describe('of all replicas that it owns, 0 to 1'),
    load: z
      .object({
        operationsPerSecond: z.number(),
        connections: z.number().int(),
        pending: z.number().int().describe('requests that are not answered yet'),
        cpuSeconds: z.number().optional(),
        eventLoopDelaySeconds: z.number().optional(),
        residentBytes: z.number().optional(),
      })
      .optional(),
    storage: z
      .object({
        keys: z.number(),
        tombstones: z.number(),
        liveBytes: z.number(),
        deadBytes: z.number(),
        accountedBytes: z.number(),
        diskBytes: z.number(),
        segments: z.number(),
        unsyncedRecords: z.number().describe('appended and not durable yet'),
      })
      .optional(),
    limits: z.array(limitSchema).describe('empty while it does not answer, and for a version that reports none'),
    tightestLimit: limitSchema.optional(),
    lag: z.array(peerLagSchema).describe('towards each other node'),
  })
  .openapi('Node');

export const nodesSchema = z.object({ nodes: z.array(nodeSchema) });

export const nodeParameter = z.object({
  id: z.string().max(64).describe('number or UUID of the node'),
});

export const killQuery = strictObjectSchema({
  graceful: z.enum(['true', 'false']).optional().describe('true: it finishes what it accepted and exits with 0'),
});

export const roomQuery = strictObjectSchema({
  skipSizeCheck: z
    .enum(['true', 'false'])
    .optional()
    .describe('true: go on even if the data does not seem to fit the nodes'),
});

export const killedSchema = z
  .object({
    node: z.number().int(),
    id: z.string(),
    graceful: z.boolean(),
    requestedAtMs: unixTimeSchema,
    endedAfterMs: z.number().nullable().describe('until it answered no more; null: it still does'),
    noticedAfterMs: z.number().nullable().describe('until the first of the other nodes missed it; null: none does yet'),
    noticedBy: z.array(z.number().int()).describe('nodes that miss it; the answer waits a while for all of them'),
  })
  .openapi('Killed');

export const ringSchema = z
  .object({
    epoch: z.number().int(),
    partitions: z.number().int().describe('partition p covers the p-th of as many equal arcs of the 2^32 key hashes'),
    replicas: z.number().int(),
    owners: z.array(z.array(z.number().int())).describe('by partition: its preference list'),
    nextOwners: z.array(z.array(z.number().int())).nullable().describe('as they will be after the pending change'),
    placement: z
      .enum(['scattered', 'adopting', 'partial', 'copysets'])
      .describe('`copysets` once the partitions are in copysets'),
    rebalance: z
      .enum(['copysets', 'applications', 'order'])
      .nullable()
      .describe('what a rebalance would chiefly mend; `order` copies nothing'),
    copysets: z.array(z.array(z.number().int())).describe('groups of nodes that share no partition with other nodes'),
    nodes: z.array(
      z.object({ number: z.number().int(), zone: z.string(), host: z.string(), state: z.string(), share: z.number() }),
    ),
  })
  .openapi('Ring');

export const previewSchema = z
  .object({
    epoch: z.number().int().describe('that it was computed from'),
    waits: z.boolean().describe('another change is pending, and this one begins when that is over'),
    awaitedNodes: z
      .array(z.number().int())
      .describe('they would hold data and do not answer, so the change would wait for them'),
    copies: z.number().int().describe('replicas of partitions that would move'),
    bytes: z.number().describe('of those, about'),
    nodes: z.array(
      z.object({
        node: z.number().int(),
        address: z.string(),
        partitionsBefore: z.number().int(),
        partitionsAfter: z.number().int(),
        partitionsPeak: z.number().int().optional().describe('the most that it would hold at once'),
        taken: z.number().int().describe('partitions that it would take'),
        bytesTaken: z.number(),
      }),
    ),
    steps: z.number().int().optional().describe('in which the data would move'),
    replicas: z.number().int().describe('replicas that each partition would have'),
    replicationFactor: z.number().int().describe('replicas that each is to have, once there are enough nodes'),
    withoutQuorum: z
      .object({ count: z.number().int(), partitions: z.array(z.number().int()).describe('some of them') })
      .describe('partitions with too few live replicas, now or after the reconfiguration'),
  })
  .openapi('Preview');

export const valueSchema = z.object({
  value: z.string().optional().describe('where it is UTF-8'),
  valueBase64: z.string().optional().describe('where it is not'),
  bytes: z.number().int().optional(),
  cut: z.boolean().optional().describe('only its beginning is shown'),
});

export const stampSchema = z.object({ counter: z.number(), node: z.number().int() });

export const ballotSchema = z
  .object({ counter: z.number(), node: z.number().int(), generation: z.number().int().describe('start of that node') })
  .openapi('Ballot');

const shownKeyShape = {
  key: z.string(),
  keyBase64: z.string().optional().describe('where it is not UTF-8'),
};

const collectionTypeSchema = z
  .enum([...ELEMENTS_TYPES, 'database', 'space'])
  .optional()
  .describe('where it is a collection');

const previewedCollectionSchema = z.object({
  size: z.number().int().describe('the number of its elements'),
  elements: z
    .array(
      z.object({
        field: valueSchema.optional().describe('of a hash; for an entry of a stream its id'),
        value: valueSchema,
        score: z.string().optional().describe('of a sorted set'),
      }),
    )
    .describe('the first ones'),
  readMore: z.string().describe('the Redis command that reads more of them'),
});

export const isLockSchema = z.literal(true).optional().describe('the value is a held lock or election');

export const explanationSchema = z
  .object({
    ...shownKeyShape,
    hash: z.number().int(),
    partition: z.number().int(),
    epoch: z.number().int(),
    found: z.boolean(),
    ...valueSchema.shape,
    collection: collectionTypeSchema,
    isLock: isLockSchema,
    preview: previewedCollectionSchema.optional().describe('of a collection'),
    expiresAt: z.iso.datetime().nullable().optional().describe('of a value; null: it stays'),
    stamp: stampSchema,
    agreed: z.boolean().describe('whether every replica that answered holds this version'),
    isSerial: z.boolean().describe('whether rounds of consensus decide what it is; a promise is enough'),
    why: z.string(),
    replicas: z.array(
      z.object({
        node: z.number().int(),
        state: z.string(),
        place: z.number().int().describe('in the preference list, from 1'),
        holds: z.enum(['newest', 'older', 'nothing', 'no-answer']),
        found: z.boolean().optional(),
        ...valueSchema.shape,
        collection: collectionTypeSchema,
        stamp: stampSchema.optional(),
        writtenBy: z.number().int().optional().describe('node that coordinated the write'),
        consensus: z
          .object({
            promised: ballotSchema.describe('it answers no lower one any more'),
            accepted: ballotSchema
              .nullable()
              .describe('in which it accepted what it holds; null: only promised so far'),
            isVote: z.boolean().describe('false: it was given this while it was joining, and counts for no majority'),
          })
          .optional()
          .describe('of a serial key'),
        error: z.string().optional(),
      }),
    ),
  })
  .openapi('Explanation');

export const keyParameter = z.object({
  key: z.string().min(1).max(16_384).describe('percent-encoded UTF-8, or as encoding says'),
});

export const keyQuery = strictObjectSchema({
  encoding: z
    .enum(['utf8', 'base64url'])
    .optional()
    .describe('of the key in the path; utf8 when absent. base64url for keys that are no text, and for "." and ".."'),
});

/** Bytes in base64 or base64url, with or without padding. */
export const base64Schema = z
  .string()
  .refine((text) => bytesOfBase64(text) !== undefined, 'it is not base64')
  .openapi({ format: 'base64' });

/** The schema fields for a value in a request: as text or in base64. Exactly one of the two must be given. */
const requestValueShape = { value: z.string().optional(), valueBase64: base64Schema.optional() };

export const ONE_VALUE = { message: 'give value or valueBase64, one of them' };

export function hasOneValue(given: { value?: string | undefined; valueBase64?: string | undefined }): boolean {
  return (given.value === undefined) !== (given.valueBase64 === undefined);
}

/** The schema fields with which a write request says when its value expires. */
const expiryShape = {
  ttlMs: z.number().int().min(1).optional().describe('milliseconds after which it expires; never when absent'),
  keepExpiry: z.boolean().optional().describe('true: it expires when the value that it replaces would have'),
};

const CONFLICTING_EXPIRY_ERROR = { message: 'give ttlMs or keepExpiry, not both' };

function hasOneExpiry({ ttlMs, keepExpiry }: GivenExpiry): boolean {
  return ttlMs === undefined || keepExpiry !== true;
}

export interface GivenExpiry {
  readonly ttlMs?: number | undefined;
  readonly keepExpiry?: boolean | undefined;
}

export const putSchema = strictObjectSchema({ ...requestValueShape, ...expiryShape })
  .refine(hasOneValue, ONE_VALUE)
  .refine(hasOneExpiry, CONFLICTING_EXPIRY_ERROR);

const requestValueSchema = strictObjectSchema(requestValueShape).refine(hasOneValue, ONE_VALUE);

export const casSchema = strictObjectSchema({
  expected: requestValueSchema.nullable().describe('null: the key must have no value'),
  next: requestValueSchema.nullable().describe('null: the key is deleted'),
  ...expiryShape,
}).refine(hasOneExpiry, CONFLICTING_EXPIRY_ERROR);

export const casResultSchema = z
  .object({
    ...shownKeyShape,
    applied: z.boolean().describe('false: the comparison failed, which is no error'),
    actual: valueSchema.nullable().describe('what the key held instead; null: no value, or it was applied'),
    stamp: stampSchema.describe('of the version that the key has now'),
  })
  .openapi('Comparison');

export const counterParameter = z.object({
  name: z.string().min(1).max(16_384).describe('percent-encoded UTF-8, or as encoding says'),
});

export const amountSchema = strictObjectSchema({
  amount: z
    .string()
    .regex(/^-?\d{1,19}$/, 'it must be a whole number of 64 bits in quotes, such as "-5"')
    .describe('a 64-bit number in decimal, as text: JSON numbers end at 2^53. Negative ones subtract'),
  consistency: z
    .enum(['one', 'quorum', 'all', 'serial'])
    .optional()
    .describe(
      'replicas that hold the add before it is answered; quorum when absent. one needs no majority, is lost with its node, and returns no value',
    ),
});

export const counterAddQuery = strictObjectSchema({ ...keyQuery.shape, application: storeOptions.application });

export const counterQuery = strictObjectSchema({
  ...counterAddQuery.shape,
  consistency: z.enum(['one', 'quorum', 'all', 'serial']).optional().describe('quorum when absent'),
});

export const counterSchema = z
  .object({ name: z.string(), value: z.string().describe('in decimal') })
  .openapi('Counter');

export const addedSchema = z.object({
  name: z.string(),
  added: z.string(),
  value: z.string().optional().describe("the counter's value right after the add; absent at consistency one"),
});

export const resolveSchema = strictObjectSchema({
  operationId: z.string().min(1).max(8192).describe('of the problem that the operation was answered with'),
});

export const settlementSchema = z
  .object({
    operationId: z.string(),
    settlement: z
      .enum(['applied', 'not-applied', 'unknown'])
      .describe('unknown: too many later operations have displaced its record'),
  })
  .openapi('Settlement');

export const sampleSchema = z
  .object({
    atMs: unixTimeSchema,
    operations: z.record(z.string(), z.number()).describe('a second, by kind'),
    failures: z.record(z.string(), z.number()).describe('failed operations a second, by error code'),
    latency: z
      .record(z.string(), z.object({ p50: z.number(), p99: z.number() }))
      .describe('seconds, by kind, of the last 10 seconds; measured on a sample of the operations'),
    nodes: z.record(
      z.string(),
      z.object({
        operations: z.number(),
        accountedBytes: z.number().optional().describe('what its data takes'),
        residentBytes: z.number().optional(),
      }),
    ),
  })
  .openapi('Sample');

export const summarySchema = z.object({ intervalMs: z.number(), samples: z.array(sampleSchema) });

export const eventSchema = z
  .object({
    cursor: z.string(),
    atMs: unixTimeSchema,
    kind: z.string(),
    severity: z.enum(['info', 'good', 'warning', 'critical']),
    message: z.string(),
    node: z.number().int().optional(),
  })
  .openapi('Event');

export const eventsSchema = z.object({ cursor: z.string(), events: z.array(eventSchema) });

export const storedSchema = z.object({ ...shownKeyShape, stored: z.boolean() });

export const idempotencyHeader = z.object({
  'idempotency-key': z
    .string()
    .min(1)
    .max(128)
    .optional()
    .describe('a repeat with the same key gets the answer of the first and does nothing'),
});

export const reconfigurationAcceptedSchema = z
  .object({
    asked: z.string(),
    epoch: z.number().int().describe('when it was asked; a later one shows what became of it'),
  })
  .openapi('Asked');

export const previewQuery = strictObjectSchema({
  kind: z.enum(['leave', 'remove', 'replace', 'weigh', 'replicate', 'rebalance']),
  node: z.string().optional().describe('number or UUID'),
  weight: z.coerce.number().min(0).max(655).optional(),
  replicas: z.coerce.number().int().min(1).max(7).optional(),
  ...roomQuery.shape,
});

const conflictVersionSchema = z.object({ ...valueSchema.shape, found: z.boolean(), stamp: stampSchema });

export const conflictsSchema = z
  .object({
    total: z.number().describe('counted since each node started; the list is of the latest'),
    sinceMs: unixTimeSchema
      .nullable()
      .describe(
        'Unix milliseconds: since then none of the nodes in toldBy has forgotten any; null: none of them reports it',
      ),
    toldBy: z.array(z.number().int()).describe('nodes that were asked and answered; others may remember more'),
    conflicts: z.array(
      z.object({
        atMs: unixTimeSchema,
        ...shownKeyShape,
        seenBy: z.number().int().describe('node that coordinated the winner'),
        winner: conflictVersionSchema,
        loser: conflictVersionSchema,
      }),
    ),
  })
  .openapi('Conflicts');
