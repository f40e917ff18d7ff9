import type { SequentialModel } from './linearizability.js';

/** A client's request on one key. A value of undefined stands for absence. */
export type RegisterRequest =
  | { readonly kind: 'get' }
  | { readonly kind: 'set'; readonly value: string | undefined }
  | { readonly kind: 'cas'; readonly expected: string | undefined; readonly next: string | undefined }
  /** `changeIf` is a `cas`, and `swap` a `set` that returns the old value; both use the operation `change`. */
  | { readonly kind: 'changeIf'; readonly expected: string | undefined; readonly next: string | undefined }
  | { readonly kind: 'swap'; readonly value: string | undefined };

/** An operation on one key: a request, or the expiry of a value. */
export type RegisterInput = RegisterRequest | { readonly kind: 'expire'; readonly value: string };

export type RegisterOutput =
  | { readonly kind: 'done' }
  | { readonly kind: 'value'; readonly value: string | undefined }
  | { readonly kind: 'compared'; readonly applied: boolean; readonly actual: string | undefined };

interface RegisterState {
  readonly value: string | undefined;
}

/** One key: reads, writes, deletions, comparisons that set, and values that expire. */
export const registerModel: SequentialModel<RegisterState, RegisterInput, RegisterOutput> = {
  initial: { value: undefined },
  nameOf: ({ value }) => (value === undefined ? 'absent' : `=${value}`),
  apply(state, input, output) {
    switch (input.kind) {
      case 'get':
        return output?.kind !== 'value' || output.value === state.value ? state : undefined;
      case 'set':
        return { value: input.value };
      case 'swap':
        return output?.kind !== 'value' || output.value === state.value ? { value: input.value } : undefined;
      case 'cas':
      case 'changeIf': {
        const applies = state.value === input.expected;
        if (output?.kind === 'compared' && (output.applied !== applies || output.actual !== state.value)) {
          return undefined;
        }
        return applies ? { value: input.next } : state;
      }
      case 'expire':
        if (state.value === input.value) return { value: undefined };
        // An expiry that may never happen is placed only where it has an effect.
        return output === undefined ? undefined : state;
    }
  },
};

/** The value that a request writes if it is applied. */
export function writtenBy(input: RegisterInput): string | undefined {
  switch (input.kind) {
    case 'set':
    case 'swap':
      return input.value;
    case 'cas':
    case 'changeIf':
      return input.next;
    case 'get':
    case 'expire':
      return undefined;
  }
}

/** The expected value of a comparing request; undefined for other requests. */
export function comparedBy(input: RegisterInput): { readonly expected: string | undefined } | undefined {
  return input.kind === 'cas' || input.kind === 'changeIf' ? input : undefined;
}

/** The output of a write that is known to have been applied. */
export function appliedOutput(input: RegisterInput): RegisterOutput {
  const compared = comparedBy(input);
  return compared === undefined ? { kind: 'done' } : { kind: 'compared', applied: true, actual: compared.expected };
}
