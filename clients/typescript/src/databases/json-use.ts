import type { Part, Path } from './json-shape.js';

type Fields = readonly Pick<Part, 'path'>[];

/**
 * Notes which fields of a JSON value a schema uses. One that it never gets cannot matter to it, so it computes what it returns under
 * that name. The reverse does not hold, since a schema that passes unknown fields on gets them all.
 */
export class UsedFields {
  readonly #watched: Fields;
  readonly #areListed: boolean;
  readonly #unused: Set<Path> = new Set();

  /** Unless they `areListed`, the fields are not enumerable, so a schema gets only those that it names. */
  constructor(watched: Fields, areListed = true) {
    this.#watched = watched;
    this.#areListed = areListed;
  }

  /** Parses the JSON for the schema. Each watched field is a getter until its first use. */
  parse(text: string): unknown {
    const whole: unknown = JSON.parse(text);
    // The way to a field must not count as the use of one around it.
    for (const { path } of this.#watched.toSorted((one, other) => other.path.length - one.path.length)) {
      const [holder, name] = [path.slice(0, -1).reduce(fieldIn, whole), path.at(-1)];
      const value = name === undefined ? undefined : fieldIn(holder, name);
      if (value !== undefined) this.#watch(holder as object, path, value);
    }
    return whole;
  }

  /** A field that the JSON lacks counts as used. */
  hasSome(fields: Fields): boolean {
    return fields.some(({ path }) => !this.#unused.has(path));
  }

  #watch(holder: object, path: Path, stored: unknown): void {
    const [name, unused] = [`${path.at(-1)}`, this.#unused.add(path)];
    // A schema may have copied the getter to another object, or frozen its holder.
    function set(this: object, value: unknown): void {
      Reflect.defineProperty(this, name, { value, writable: true });
    }
    function get(this: object): unknown {
      unused.delete(path);
      set.call(this, stored);
      return stored;
    }
    Object.defineProperty(holder, name, { get, set, enumerable: this.#areListed });
  }
}

function fieldIn(holder: unknown, step: Path[number]): unknown {
  return typeof holder === 'object' && holder !== null && Object.hasOwn(holder, step)
    ? Reflect.get(holder, step)
    : undefined;
}
