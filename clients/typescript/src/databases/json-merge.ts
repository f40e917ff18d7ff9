import type { MemDbError } from '@memdb/protocol';
import { badArgument } from '../request/failures.js';
import { elementsOf, fieldsOf, matchElements, type Origin } from './json-origin.js';
import { type Difference, extraFields, nameOf, type Part, type Path, type Shape, shapeOfJson } from './json-shape.js';
import { exactJson, objectJson } from './json-text.js';

/**
 * Lays the result of an update's function over the stored JSON. A schema has no inverse, so a part that the function has left as it
 * got it keeps its JSON, and so does one that it never saw. A changed part is input for the schema. The lists say what the schema
 * must then confirm.
 */
export class JsonMerge {
  readonly unchanged: Part[] = [];
  /** The fields among those that the schema had supplied. The merged JSON lacks them. */
  readonly supplied: Part[] = [];
  /** What the function has put in the place of a part that it got. */
  readonly changed: Part[] = [];
  /** What the function has changed, added or dropped: what it got there, and what it has returned. */
  readonly edits: Difference[] = [];
  /** The fields that the function got, and has left out. */
  readonly dropped: Pick<Part, 'path'>[] = [];
  /** Stored fields that the function never saw, beside one that it has dropped. The schema may have renamed them. */
  readonly suspects: Pick<Part, 'path'>[] = [];
  readonly #root: Origin;
  /** The objects that the function gets and that are stored differently, since it may move them. */
  readonly #movable: Map<unknown, Origin> = new Map();

  /** Make it before the function runs, which may change its argument. */
  constructor(read: Shape, stored: string) {
    this.#root = { read, stored };
    this.#noteMovable(this.#root);
  }

  /** Returns the JSON to store. Call it once. Throws MemDbError. */
  merge(next: Shape): string {
    return this.#merge(next, this.#root, []);
  }

  #noteMovable(origin: Origin): void {
    const { read, stored } = origin;
    if (typeof read?.value !== 'object' || read.value === null || stored === undefined || read.text === stored) return;
    this.#movable.set(read.value, origin);
    const parts = read.items === undefined ? fieldsOf(origin).values() : elementsOf(origin);
    for (const part of parts ?? []) this.#noteMovable(part);
  }

  #merge(next: Shape, inPlace: Origin | undefined, path: Path): string {
    const stays = inPlace?.read?.text === next.text || inPlace?.read?.value === next.value;
    const origin = (stays ? undefined : this.#movable.get(next.value)) ?? inPlace ?? NEW;
    const { read, stored } = origin;
    const part = { path, shape: next };
    if (read?.text === next.text) {
      this.unchanged.push(part);
      if (stored === undefined) return jsonOf(part);
      if (stored !== next.text)
        for (const field of extraFields(shapeOfJson(stored), next, path)) this.supplied.push(field);
      return stored;
    }
    const isLeaf = next.fields === undefined && next.items === undefined;
    if (inPlace?.read !== undefined && (isLeaf || inPlace.stored === undefined)) this.changed.push(part);
    if (isLeaf || inPlace?.read === undefined || inPlace.stored === undefined)
      this.edits.push({ path, one: inPlace?.read, other: next });
    if (next.fields !== undefined) return this.#mergeFields(next.fields, origin, path);
    return next.items === undefined ? jsonOf(part) : this.#mergeElements(next.items, origin, path);
  }

  #mergeFields(next: ReadonlyMap<string, Shape>, origin: Origin, path: Path): string {
    const before = fieldsOf(origin);
    const readNames = [...(origin.read?.fields?.keys() ?? [])];
    const dropped = readNames.filter((name) => !next.has(name));
    for (const name of dropped) {
      this.dropped.push({ path: [...path, name] });
      this.edits.push({ path: [...path, name], one: before.get(name)?.read, other: undefined });
    }
    const hasDropped = origin.read?.fields === undefined || dropped.length !== 0;
    const jsonOfField = (name: string): string | undefined => {
      const [shape, field, at] = [next.get(name), before.get(name), [...path, name]];
      if (shape === undefined) {
        if (field?.read !== undefined) return undefined;
        if (hasDropped) this.suspects.push({ path: at });
        return field?.stored;
      }
      if (field?.stored !== undefined || field?.read?.text !== shape.text) return this.#merge(shape, field, at);
      this.unchanged.push({ path: at, shape });
      this.supplied.push({ path: at, shape });
      return undefined;
    };
    const nextNames = [...next.keys()];
    const keepsOrder = readNames.filter((name) => next.has(name)).every((name, at) => name === nextNames[at]);
    const names = new Set(keepsOrder ? [...before.keys(), ...next.keys()] : [...next.keys(), ...before.keys()]);
    return objectJson(Array.from(names, (name) => [name, jsonOfField(name)]));
  }

  #mergeElements(next: readonly Shape[], origin: Origin, path: Path): string {
    const before = elementsOf(origin);
    if (before === undefined)
      throw updateRefusal(
        `the schema shows other elements of ${nameOf(path)} than are stored, so it cannot be changed`,
      );
    const parts = matchElements(next, before).map((match, index) => {
      if (match?.isInDoubt === true && hasHiddenFields(match.origin))
        throw updateRefusal(
          `${nameOf([...path, index])} may be a new element, or a copy of one with fields that the schema hides`,
          'Change the element in place, or give the elements an id.',
        );
      return this.#merge(next[index] as Shape, match?.origin, [...path, index]);
    });
    return `[${parts.join()}]`;
  }
}

const NEW: Origin = { read: undefined, stored: undefined };

function hasHiddenFields({ read, stored }: Origin): boolean {
  return read !== undefined && stored !== undefined && extraFields(read, shapeOfJson(stored)).length !== 0;
}

/** Throws MemDbError if JSON cannot hold it. */
export function jsonOf({ path, shape }: Part): string {
  return exactJson(shape.value, true, path.join('.'));
}

export function updateRefusal(
  reason: string,
  advice = 'Update it with a schema that does not transform it, or replace the value with set.',
): MemDbError {
  return badArgument(`update has stored nothing: ${reason}. ${advice}`);
}
