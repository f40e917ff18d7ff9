import type { Choices } from '../choices.js';
import { VALUE_BYTES } from '../generators/key-space.js';
import { FRESH, KEY, type Load, OK, repeat, value, write } from '../generators/load.js';

/** The loads of `churn`, by the names that `--loads` takes. */
export const CHURN_LOADS: Readonly<Record<string, Load>> = {
  serial: repeat(FRESH, write(['SET', KEY, value(VALUE_BYTES), 'NX', 'PX', '1000'], OK)),
  plain: repeat(FRESH, write(['SET', KEY, value(VALUE_BYTES), 'PX', '1000'], OK)),
};

export const CHURN_CHOICES: Choices = { loads: Object.keys(CHURN_LOADS) };
