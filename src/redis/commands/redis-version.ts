/** Tools detect features by this number. It is the last version that Redis and its forks have in common. */
export const REDIS_VERSION = '7.2.4';
