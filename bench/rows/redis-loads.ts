import type { Choices } from '../choices.js';

export const REDIS_CHOICES: Choices = {
  loads: ['get', 'set', 'incr', 'mset', 'hset', 'lpush'],
  depths: ['64', '16', '1'],
};
