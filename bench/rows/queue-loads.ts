import type { Choices } from '../choices.js';

export const QUEUE_CHOICES: Choices = { loads: ['rate', 'backlog', 'steady', 'sentinel'] };
