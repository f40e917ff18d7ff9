// All limits of the manager, with the reasoning for their sizes.

/** Size limit for request bodies that carry no stored value. Such bodies have at most three short fields. */
export const BODY_BYTES_MAX: number = 16 * 1024;
/** Longest value for the admin routes, which are meant for inspection and repair, not for loading data. */
export const VALUE_BYTES_MAX: number = 1024 * 1024;
/** Size limit for an admin request body that carries a value, allowing for JSON escapes of 6 bytes per character. */
export const VALUE_BODY_BYTES_MAX: number = 6 * VALUE_BYTES_MAX + 1024;
/** Size limit for request line and headers: enough for a token and a percent-encoded key of 4,096 bytes. */
export const HEADER_BYTES_MAX: number = 32 * 1024;
/** Time that a client has for the headers of a request, and then for each `UPLOAD_PROGRESS_BYTES_MIN` of the body. */
export const REQUEST_TIMEOUT_MS = 10_000;
export const UPLOAD_PROGRESS_BYTES_MIN: number = 16 * 1024;
/** A request without traffic for this long is cut off. No valid request takes longer to answer. */
export const REQUEST_IDLE_TIMEOUT_MS = 60_000;
/**
 * How long an idle connection stays open. Load balancers keep theirs for 60 s, and answer 502 if the manager closes one
 * just as they use it again.
 */
export const KEEP_ALIVE_MS = 75_000;
/** How often the HTTP server checks for requests whose headers or body have timed out. */
export const CHECK_INTERVAL_MS = 1000;
/** More connections than this are refused. Each takes about 20 KB. */
export const CONNECTIONS_MAX = 4096;

/** Smaller bodies and values bypass `MemoryBudget`: all connections together can hold only 64 MiB of them. */
export const RESERVATION_BYTES_MIN: number = 16 * 1024;
/** Total memory that large bodies and values in transit may reserve. Parsing copies them, so real use is higher. */
export const BUDGET_BYTES_MAX: number = 256 * 1024 * 1024;
/** A request that has held reserved memory for longer than this is disconnected when others need the memory. */
export const RESERVATION_EVICTABLE_AFTER_MS = 10_000;
/**
 * Limit on the total size of the values returned for one batch; further values are omitted. Escaping can make the JSON
 * 6 times as large.
 */
export const REPLIES_BYTES_MAX: number = 16 * 1024 * 1024;
/** A page of keys has at least this many, unless the scan ends or takes longer than `KEY_LISTING_TIME_MS_MAX`. */
export const LIST_KEYS_MIN = 1000;
export const KEY_LISTING_TIME_MS_MAX = 1000;
/** A watch over HTTP gets its status 200 after this long, even if no node has accepted it yet. */
export const WATCH_HEADERS_DELAY_MS_MAX = 2000;
/** The most operations that one batch request may contain. */
export const BATCH_OPERATIONS_MAX = 1000;
/**
 * JSON items are counted before parsing, since an item of two bytes may take a hundred in memory. These are the limits
 * for requests with a fixed schema (a batch has up to seven items per operation), with an arbitrary JSON value, and
 * with Redis commands.
 */
export const JSON_FIELD_ITEMS_MAX: number = 16 * BATCH_OPERATIONS_MAX;
export const JSON_VALUE_ITEMS_MAX = 1_000_000;
export const JSON_COMMAND_ITEMS_MAX = 100_000;
/** Memory reserved per argument of a Redis command: each may be a key that needs its own operation and reply. */
export const COMMAND_ARGUMENT_BYTES = 2000;
/** A request may have this many Redis command arguments before it must reserve memory for further ones. */
export const UNRESERVED_ARGUMENTS_MAX: number = 10 * BATCH_OPERATIONS_MAX;
/** The adds with an idempotency key that a manager takes from one sender. Each leaves 400 bytes in the cluster for ten minutes. */
export const KEYED_ADDS_PER_MINUTE_MAX = 60_000;
/** An increment with an idempotency key is retried this long, so that its outcome is rarely unknown. */
export const ADD_TIMEOUT_MS = 25_000;

/** Most gRPC connections, each of which carries many calls. Further ones are refused. */
export const GRPC_CONNECTIONS_MAX = 1024;
/**
 * Most concurrent calls of one connection; clients silently queue further ones. It is twice the number of watches
 * that a manager serves, so that calls never wait for a watch to end.
 */
export const GRPC_CALLS_MAX = 4096;
/** Most unauthenticated streams (health and reflection) on all connections together. */
export const GRPC_OPEN_STREAMS_MAX = 4096;
/** The HTTP/2 flow-control window of a call and of a connection. It is large for links with high latency. */
export const GRPC_WINDOW_BYTES: number = 1024 * 1024;
/** Longest timeout that a caller's deadline can give an operation. */
export const CALL_TIMEOUT_MS_MAX = 25_000;

/** How long a shutdown waits for requests in flight: slightly more than the longest operation timeout. */
export const DRAIN_REQUESTS_MS: number = CALL_TIMEOUT_MS_MAX + 1000;
export const DRAIN_RESPONSES_MS = 2000;

/** Failed logins that one address may have in a burst; it gets one more each `LOGIN_REFILL_MS`. */
export const LOGIN_FAILURES_MAX = 5;
export const LOGIN_REFILL_MS = 6000;
/** Failed logins allowed in a burst from all addresses together, to slow down an attacker with many addresses. */
export const LOGIN_GLOBAL_FAILURES_MAX = 100;
export const LOGIN_GLOBAL_REFILL_MS = 250;
/** How many client addresses the login rate limiter tracks, at 100 bytes each. */
export const LOGIN_ADDRESSES_MAX = 4096;

/**
 * How long a manager relies on the cluster's word that a session has not logged out. So a token in use costs two reads a
 * second at most, and a logout takes this long.
 */
export const SESSION_LEASE_MS = 500;
/** Timeout of each of the up to two reads that ask whether a session has logged out. */
export const SESSION_READ_TIMEOUT_MS = 1000;
/** After such a read has found no quorum, requests for data do not wait for the next one within this time. */
export const SESSION_OUTAGE_GRACE_MS = 5000;
/** The session of an application is admitted by a poll of at most this age. A successor gets its databases only much later. */
export const SECRETS_AGE_MS_MAX = 2000;
/** Logouts that one access key may have in a burst; it gets one more each `LOGOUT_REFILL_MS`. Each leaves 200 bytes in the cluster. */
export const LOGOUTS_MAX = 1000;
export const LOGOUT_REFILL_MS = 1000;

/** How many responses to admin actions are cached for idempotent retries. */
export const IDEMPOTENT_ANSWERS_MAX = 1000;
/**
 * Total size of the responses cached for idempotent retries. Most have 1 KiB, but a failed compare-and-set returns up
 * to 64 KiB of the value, which JSON may make 6 times as long.
 */
export const IDEMPOTENT_BYTES_MAX: number = 16 * 1024 * 1024;
export const IDEMPOTENCY_CACHE_TTL_MS = 600_000;
export const IDEMPOTENCY_KEY_CHARACTERS_MAX = 128;

/** How often every node is polled. */
export const POLL_MS = 1000;
/**
 * How long the manager still reports ready after losing the cluster, so that a slow poll does not make a load balancer
 * drop it.
 */
export const READY_GRACE_MS = 5000;
/** A node that does not answer a poll within this time counts as silent. */
export const STATUS_TIMEOUT_MS = 900;
/** How many samples are kept for the dashboard's charts: one a second for five minutes, about 50 KB. */
export const SAMPLES_MAX = 300;
/** How many recent events are kept for live feed clients to catch up on, at about 300 bytes each. */
export const EVENTS_MAX = 1000;

/** The most WebSocket clients that may be connected to the live feed at once. */
export const VIEWERS_MAX = 64;
/** The same for the sessions of each application. They count apart, so that they cannot shut out anybody else. */
export const APPLICATION_VIEWERS_MAX = 16;
/** A live feed client is disconnected when its unsent output exceeds this: 10 s of metrics of 50 nodes. */
export const VIEWER_BYTES_MAX: number = 1024 * 1024;
/** A live feed client that answers no ping for this long is disconnected. */
export const VIEWER_SILENCE_MS = 30_000;

/** How long a kill request waits for the other nodes to detect the exit, which takes one to three seconds. */
export const KILL_DETECTION_TIMEOUT_MS = 6000;
/** How often a kill request asks the other nodes whether they have detected the exit. */
export const KILL_DETECTION_POLL_MS = 100;
/** Values shown in admin responses about keys and conflicts are truncated to this size. */
export const SHOWN_VALUE_BYTES_MAX: number = 64 * 1024;

/** The highest number of a Redis database. */
export const DATABASE_NUMBER_MAX = 255;
