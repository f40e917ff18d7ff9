/** The types by which the compiler finds a misspelt index, field or value. `Row` is the input of a table's schema, which is what is stored. */

/** A `Date` or a `Temporal.Instant`. */
type Time = Date | { readonly epochMilliseconds: number; toJSON(): string };

/** What a query can ask of a field. A time stands for its text in JSON. */
export type FieldValue = string | number | bigint | boolean | null | Time;

/** The paths of the fields that an index can have, such as `owner.id`, up to five levels deep. */
export type FieldPath<Row, Levels extends unknown[] = [1, 1, 1, 1, 1]> = unknown extends Row
  ? string
  : Levels extends [unknown, ...infer Deeper]
    ? Row extends FieldValue | readonly unknown[] | undefined
      ? never
      : {
          [Name in keyof Row & string]: OwnPath<Name, Row[Name]> | `${Name}.${FieldPath<Row[Name], Deeper>}`;
        }[keyof Row & string]
    : never;

type OwnPath<Name, Value> = unknown extends Value
  ? Name
  : [Extract<Value, NonNullable<FieldValue>>] extends [never]
    ? never
    : Name;

type Fields<Row> = readonly [FieldPath<Row>, ...FieldPath<Row>[]];

/** The indexes of a table, by their names. */
export type Indexes<Row> = Readonly<Record<string, Fields<Row> | { readonly unique: Fields<Row> }>>;
export type NoIndexes = Readonly<Record<never, never>>;

/** What is stored at a path. A missing field, an array and an object count as null. */
type StoredAt<Row, Path> = unknown extends Row
  ? FieldValue
  : Path extends keyof Row
    ? AsQueried<Row[Path]>
    : Path extends `${infer Name}.${infer Rest}`
      ? Row extends unknown
        ? Name extends keyof Row
          ? StoredAt<Row[Name], Rest>
          : null
        : never
      : Row extends unknown
        ? Path extends keyof Row
          ? AsQueried<Row[Path]>
          : null
        : never;

type AsQueried<Value> = unknown extends Value
  ? FieldValue
  : Value extends FieldValue
    ? Value | (string extends Value ? Time : number extends Value ? bigint : Value extends Time ? Time : never)
    : null;

/** A value for each field of an index. */
export type IndexValues<Row, Index> = (
  Index extends { readonly unique: infer Listed }
    ? Listed
    : Index
) extends infer Listed extends readonly unknown[]
  ? { -readonly [At in keyof Listed]: StoredAt<Row, Listed[At]> }
  : never;

/** The first items of a list, from none to all. */
export type FirstOf<Items extends readonly unknown[]> = number extends Items['length']
  ? FieldValue[]
  : Items extends readonly [...infer Fewer, unknown]
    ? Items | FirstOf<Fewer>
    : [];

/** What bounds the field after the `Given` ones. */
export type BoundAfter<
  Items extends readonly unknown[],
  Given extends readonly unknown[],
> = number extends Items['length'] ? NonNullable<FieldValue> : NonNullable<Items[Given['length']]>;
