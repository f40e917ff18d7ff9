/** All limits of the manager, with the reasoning for their sizes. */

/** Longest body of a request without a value. The longest real one has three short fields. */
export const BODY_BYTES_MAX: number = 16 * 1024;
/** Longest value for the admin routes, which are meant for inspection and repair, not for loading data. */
export const VALUE_BYTES_MAX: number = 1024 * 1024;
/** Longest admin request with a value: base64 takes 4/3 of its size, and JSON up to 6 bytes per character. */
export const VALUE_BODY_BYTES_MAX: number = 6 * VALUE_BYTES_MAX + 1024;
/** Longest request line and headers: a token has 200 bytes, a key in a path up to three times 4096. */
export const HEADER_BYTES_MAX: number = 32 * 1024;
/** Time that a client has for the headers of a request, and then for each `UPLOAD_PROGRESS_BYTES_MIN` of the body. */
export const REQUEST_TIMEOUT_MS = 10_000;
export const UPLOAD_PROGRESS_BYTES_MIN: number = 16 * 1024;
/** A request without traffic for this long is cut off. No answer takes longer. */
export const REQUEST_IDLE_TIMEOUT_MS = 60_000;
/**
 * How long an idle connection stays open. Load balancers keep theirs for 60 s, and answer 502 if the manager closes one
 * just as they use it again.
 */
export const KEEP_ALIVE_MS = 75_000;
/** How often these timeouts are checked. */
export const CHECK_INTERVAL_MS = 1000;
/** More connections than this are refused. Each takes about 20 KB. */
export const CONNECTIONS_MAX = 4096;

/** Smaller bodies and values bypass `MemoryBudget`: all connections together can hold only 64 MiB of them. */
export const RESERVATION_BYTES_MIN: number = 16 * 1024;
/** The size of `MemoryBudget`. Real use is higher, since a body exists two or three times while it is parsed. */
export const BUDGET_BYTES_MAX: number = 256 * 1024 * 1024;
/** A request that has held a reservation for longer is disconnected when others need the memory. */
export const BUDGET_HELD_MS_MAX = 10_000;
/** Limit for the values in the replies to one batch; further values are left out. JSON may take 6 times as much. */
export const REPLIES_BYTES_MAX: number = 16 * 1024 * 1024;
/** A page of keys has at least this many, unless the scan ends or takes longer than `LIST_MS_MAX`. */
export const LIST_KEYS_MIN = 1000;
export const LIST_MS_MAX = 1000;
/** A watch over HTTP gets its status 200 after this long, even if no node has accepted it yet. */
export const WATCH_BEGIN_MS = 2000;
/** Operations in a batch. */
export const BATCH_OPERATIONS_MAX = 1000;
/**
 * JSON items are counted before parsing, since an item of two bytes may take a hundred in memory. These are the limits
 * for requests with a fixed schema (a batch has up to seven items per operation), with an arbitrary JSON value, and
 * with Redis commands.
 */
export const JSON_FIELD_ITEMS_MAX: number = 16 * BATCH_OPERATIONS_MAX;
export const JSON_VALUE_ITEMS_MAX = 1_000_000;
export const JSON_COMMAND_ITEMS_MAX = 100_000;
/** Memory reserved per argument of a Redis command: each may be a key, with its own plan and reply. */
export const COMMAND_ARGUMENT_BYTES = 2000;
/** Arguments per request that need no reservation in `MemoryBudget`. */
export const UNRESERVED_ARGUMENTS_MAX: number = 10 * BATCH_OPERATIONS_MAX;
/** Responses to adds that are cached for idempotent retries, 500 bytes each. */
export const ADD_ANSWERS_MAX = 100_000;
/** An add with an idempotency key is retried this long, so that its outcome is rarely unknown. */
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

/** Shutdown timeouts: first for requests in flight (covers the longest operation), then for sending responses. */
export const DRAIN_REQUESTS_MS: number = CALL_TIMEOUT_MS_MAX + 1000;
export const DRAIN_RESPONSES_MS = 2000;

/** Failed logins that one address may have in a burst; it gets one more each `LOGIN_REFILL_MS`. */
export const LOGIN_FAILURES_MAX = 5;
export const LOGIN_REFILL_MS = 6000;
/** The same for all addresses together: an attacker with many addresses guesses no faster than 4 times a second. */
export const LOGIN_FAILURES_ALL_MAX = 100;
export const LOGIN_REFILL_ALL_MS = 250;
/** Addresses whose failures are remembered, 100 bytes each. */
export const LOGIN_ADDRESSES_MAX = 4096;

/** Responses to admin actions that are cached for idempotent retries. */
export const IDEMPOTENT_ANSWERS_MAX = 1000;
/** Most answers have 1 KiB. A failed `cas` returns up to 64 KiB of the value, which JSON may make 6 times as long. */
export const IDEMPOTENT_BYTES_MAX: number = 16 * 1024 * 1024;
export const IDEMPOTENT_ANSWER_MS = 600_000;
export const IDEMPOTENCY_KEY_CHARACTERS_MAX = 128;

/** How often every node is polled. */
export const POLL_MS = 1000;
/** The manager stays ready this long without a cluster, so that a slow poll does not take it out of a load balancer. */
export const READY_GRACE_MS = 5000;
/** A node that does not answer a poll within this time counts as silent. */
export const STATUS_TIMEOUT_MS = 900;
/** Samples of the charts: five minutes, one a second; 20 numbers each, so 50 KB. */
export const SAMPLES_MAX = 300;
/** Events that a viewer can catch up on, about 300 bytes each. */
export const EVENTS_MAX = 1000;

/** Viewers of the live feed at once. */
export const VIEWERS_MAX = 64;
/** Unsent bytes at which a slow viewer is dropped: 10 s of metrics of a cluster of 50 nodes. */
export const VIEWER_BYTES_MAX: number = 1024 * 1024;
/** A viewer that does not answer a ping for this long is gone. */
export const VIEWER_SILENCE_MS = 30_000;

/** How long `kill` waits for the cluster to notice. The failure detector takes one to three seconds. */
export const KILL_DETECTION_TIMEOUT_MS = 6000;
/** How often `kill` asks the other nodes meanwhile. */
export const KILL_DETECTION_POLL_MS = 100;
/** Values in answers about keys and conflicts are cut to this. */
export const SHOWN_VALUE_BYTES_MAX: number = 64 * 1024;
