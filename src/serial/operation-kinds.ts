import type { SerialOperation } from './operation.js';

/** Questions about a list of operations, given by its first. Hot path. */

export function hasOperationOfSession(
  first: SerialOperation | undefined,
  session: object,
  reads: boolean,
  writes: boolean,
): boolean {
  let operation = first;
  while (operation !== undefined && !(operation.target?.session === session && (operation.isWrite ? writes : reads))) {
    operation = operation.next;
  }
  return operation !== undefined;
}

export function includesReadOnlyCommands(first: SerialOperation | undefined): boolean {
  let operation = first;
  while (operation !== undefined && operation.task !== 'query') operation = operation.next;
  return operation !== undefined;
}

export function areAllReads(first: SerialOperation | undefined): boolean {
  let operation = first;
  while (operation !== undefined && isRead(operation)) operation = operation.next;
  return operation === undefined;
}

export function isRead({ task }: SerialOperation): boolean {
  return task === 'read' || task === 'query' || task === 'sum';
}
