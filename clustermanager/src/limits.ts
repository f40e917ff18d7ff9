/** Every bound of the manager, with its arithmetic. */

/** Longest body of a request but one that carries a value. The longest has three short fields. */
export const BODY_BYTES_MAX: number = 16 * 1024;
/** Longest value that is stored through the manager: it is for looking and mending, not for loading data. */
export const VALUE_BYTES_MAX: number = 1024 * 1024;
/** A request with a value: base64 takes 4/3, and JSON may write a character as 6 bytes. */
export const VALUE_BODY_BYTES_MAX: number = 6 * VALUE_BYTES_MAX + 1024;
/** Longest request line and headers: a token has 200 bytes, a key in a path up to three times 4096. */
export const HEADER_BYTES_MAX: number = 32 * 1024;
/** Time to send the header of a request, and then each `ARRIVAL_BYTES_MIN` of its body or the rest of it. */
export const REQUEST_TIMEOUT_MS = 10_000;
export const ARRIVAL_BYTES_MIN: number = 16 * 1024;
/** A connection on which nothing moves for so long is closed. No answer takes longer. */
export const SILENCE_MS = 60_000;
export const KEEP_ALIVE_MS = 15_000;
/** How often the times above are looked at. */
export const CHECK_INTERVAL_MS = 1000;
/** More connections than this are refused. Each takes about 20 KB. */
export const CONNECTIONS_MAX = 4096;

/** Shorter bodies and values count for nothing: all connections together hold 64 MiB of them. */
export const LONG_BYTES_MIN: number = 16 * 1024;
/** Longer ones that are on their way at once. While one is taken apart it is there two or three times. */
export const ROOM_BYTES_MAX: number = 256 * 1024 * 1024;
/** A request that holds some of that room for longer makes way for others that need it. */
export const ROOM_HELD_MS_MAX = 10_000;
/** Once the values in the replies to a batch or to commands have so much, further ones are left out. JSON may take 6 times that. */
export const REPLIES_BYTES_MAX: number = 16 * 1024 * 1024;
/** A list of keys has so many, unless there are fewer or the search takes longer than this. */
export const LIST_KEYS_MIN = 1000;
export const LIST_MS_MAX = 1000;
/** A watch over HTTP is answered after this long, whether a node has taken it by then or not. */
export const WATCH_BEGIN_MS = 2000;
/** Operations in a batch. */
export const BATCH_OPERATIONS_MAX = 1000;
/** Answers to adds that are kept for repeats, 500 bytes each. */
export const ADD_ANSWERS_MAX = 100_000;
/** Adds with an idempotency key are tried for so long: until it is known whether they count. */
export const ADD_TIMEOUT_MS = 25_000;

/** Connections of clients of gRPC, which have many calls each. Further ones are refused. */
export const GRPC_CONNECTIONS_MAX = 1024;
/** Calls that a connection has at once; clients have further ones wait. */
export const GRPC_CALLS_MAX = 256;
/** What a client may send before it is told that it was read, of a call and of a connection: for long ways. */
export const GRPC_WINDOW_BYTES: number = 1024 * 1024;
/** Longest time that a deadline gives an operation. */
export const CALL_TIMEOUT_MS_MAX = 25_000;
/** Calls under way when the manager ends have so long. */
export const GRPC_CLOSE_MS = 1000;

/** Attempts to log in, from one address, that may fail at once; one more is earned back each `LOGIN_REFILL_MS`. */
export const LOGIN_FAILURES_MAX = 5;
export const LOGIN_REFILL_MS = 6000;
/** The same for all addresses together: an attacker with many addresses guesses no faster than 4 times a second. */
export const LOGIN_FAILURES_ALL_MAX = 100;
export const LOGIN_REFILL_ALL_MS = 250;
/** Addresses whose failures are remembered, 100 bytes each. */
export const LOGIN_ADDRESSES_MAX = 4096;

/** Answers to actions that are kept for repeats, and for how long. */
export const IDEMPOTENT_ANSWERS_MAX = 1000;
/** Most have 1 KiB; that of a `cas` that failed has what the key held, 64 KiB of it, which JSON may write as 6 times that. */
export const IDEMPOTENT_BYTES_MAX: number = 16 * 1024 * 1024;
export const IDEMPOTENT_ANSWER_MS = 600_000;
/** Longest idempotency key. */
export const IDEMPOTENCY_KEY_CHARACTERS_MAX = 128;

/** How often every node is asked how it is. */
export const POLL_MS = 1000;
/** A node that does not answer within this is not reachable now. */
export const STATUS_TIMEOUT_MS = 900;
/** Samples of the charts: five minutes, one a second; 20 numbers each, so 50 KB. */
export const SAMPLES_MAX = 300;
/** Events that a viewer can catch up on, about 300 bytes each. */
export const EVENTS_MAX = 1000;

/** Viewers of the live feed at once. */
export const VIEWERS_MAX = 64;
/** What may wait for a slow viewer before it is dropped: 10 s of metrics of a cluster of 50 nodes. */
export const VIEWER_BYTES_MAX: number = 1024 * 1024;
/** A viewer that does not answer a ping for this long is gone. */
export const VIEWER_SILENCE_MS = 30_000;

/** How long `kill` waits for the cluster to notice. The failure detector takes one to three seconds. */
export const NOTICE_MS = 6000;
/** How often it looks meanwhile. */
export const NOTICE_POLL_MS = 100;
/** Values in answers about keys and conflicts are cut to this. */
export const SHOWN_VALUE_BYTES_MAX: number = 64 * 1024;
