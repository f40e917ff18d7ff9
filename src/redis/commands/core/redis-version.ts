/**
 * The Redis version that MemDB reports, by which tools detect features. It is the last that Redis and its forks share.
 */
export const REDIS_VERSION = '7.2.4';
