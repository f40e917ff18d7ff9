import type { ApplicationsReport, LagReport, WireRequest } from '@memdb/protocol';
import { z } from 'zod';
import { databaseFields } from '../requests/database-schemas.js';

/**
 * The `status` and `metrics` replies of a node (PROTOCOL.md). Other versions may send more or fewer fields, so only
 * the fields used here are listed, and all but the essential ones are optional.
 */
const memberSchema = z.looseObject({
  number: z.number(),
  reachable: z.boolean(),
  state: z.string().optional(),
  sinceMs: z.number().optional(),
  why: z.string().optional(),
  stream: z.string().optional(),
  lagRecords: z.number().optional(),
});

const storageSchema = z.looseObject({
  keys: z.number(),
  tombstones: z.number(),
  liveBytes: z.number(),
  deadBytes: z.number(),
  accountedBytes: z.number(),
  logBytesOnDisk: z.number(),
  segments: z.number(),
});

const limitSchema = z.object({
  name: z.string(),
  unit: z.enum(['bytes', 'keys', 'connections']),
  used: z.number(),
  max: z.number(),
  state: z.enum(['ok', 'near', 'reached']),
  evicts: z.boolean(),
  message: z.string(),
});

const forecastSchema = z.object({ limit: z.string(), fullInSeconds: z.number() });

const atomicDatabaseSchema = z.object({
  database: z.number(),
  keys: z.number(),
  bytes: z.number(),
  replicas: z.array(z.number()),
  isRestoring: z.boolean(),
  version: z.number(),
});

export const statusSchema = z.looseObject({
  uuid: z.string(),
  number: z.number(),
  generation: z.number(),
  phase: z.string(),
  ready: z.union([z.literal(true), z.string()]),
  epoch: z.number(),
  release: z.string().optional(),
  formats: z.object({ known: z.number(), offered: z.number() }).optional(),
  purgeBlock: z.object({ ...forecastSchema.partial().shape, later: z.array(forecastSchema).optional() }).optional(),
  applications: z.custom<ApplicationsReport>().optional(),
  lag: z.custom<LagReport>().optional(),
  keysFile: z.object({ digest: z.string() }).optional(),
  encryption: z.object({ key: z.string(), isLastBackupEncrypted: z.boolean() }).optional(),
  findings: z.object({ problems: z.array(z.string()), warnings: z.array(z.string()) }).optional(),
  wallMs: z.number().optional(),
  listeningMs: z.number().optional(),
  hungSyncSeconds: z.number().optional(),
  lastBackupAtMs: z.number().optional(),
  pid: z.number().optional(),
  startedAtMs: z.number().optional(),
  residentBytes: z.number().optional(),
  cpuSeconds: z.number().optional(),
  eventLoopDelaySeconds: z.number().optional(),
  members: z.array(memberSchema),
  storage: storageSchema.optional(),
  keyspace: z.looseObject({ databases: z.array(z.looseObject({ keys: z.number() })) }).optional(),
  atomicDatabases: z.array(atomicDatabaseSchema).optional(),
  databases: z.array(z.object({ ...databaseFields, version: z.number() })).optional(),
  limits: z.array(limitSchema).optional(),
  transfer: z.looseObject({ partitions: z.number(), filled: z.number(), bytesTaken: z.number() }).optional(),
  waiting: z.custom<readonly WireRequest[]>().optional(),
  changesBlockedBy: z.string().optional(),
  lastLsn: z.number(),
  durableLsn: z.number(),
  connections: z.number(),
  pending: z.number(),
});

export const metricsSchema = z.object({
  /** Counter values by name and labels, as in `operations_total{consistency="one",operation="get"}`. */
  counters: z.record(z.string(), z.number()),
  gauges: z.record(z.string(), z.number()),
  /** The bucket counts of each histogram, by name; the last bucket is for values above all bounds. */
  histograms: z.record(z.string(), z.array(z.number())),
  /** Upper bounds of the histogram buckets, in seconds. */
  bounds: z.array(z.number()),
});

export type NodeStatus = z.infer<typeof statusSchema>;
export type NodeMetrics = z.infer<typeof metricsSchema>;
