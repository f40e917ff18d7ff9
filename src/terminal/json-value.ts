export type JsonValue = string | number | boolean | null | readonly JsonValue[] | JsonObject;

/** Members that are undefined are left out of the output. */
export type JsonObject = { readonly [name: string]: JsonValue | undefined };
