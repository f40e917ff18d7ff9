/** A line of formatted JSON. Its parts are exactly as they were written. */
export interface JsonLine {
  readonly depth: number;
  /** The name of a member, with its quotes. */
  readonly name: string | undefined;
  text: string;
  comma: '' | ',';
  /** If it opens an object or array: the index of the line that closes it. */
  end?: number;
}

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s{}[\],:]+/gs;

/**
 * Breaks an object or array into lines; undefined for any other text. `JSON.stringify` would round long numbers, reorder
 * members, and drop repeated ones.
 */
export function jsonLines(json: string): JsonLine[] | undefined {
  if (!isJsonContainer(json)) return undefined;
  const lines: JsonLine[] = [];
  const open: JsonLine[] = [];
  let name: string | undefined;
  for (const [text] of json.matchAll(TOKEN)) {
    const last = lines.at(-1) as JsonLine;
    if (text === ',') last.comma = text;
    else if (text === ':') name = lines.pop()?.text;
    else if (text === '}' || text === ']') {
      const opening = open.pop() as JsonLine;
      if (opening === last) last.text += text;
      else opening.end = lines.push({ depth: open.length, name: undefined, text, comma: '' }) - 1;
    } else {
      const line: JsonLine = { depth: open.length, name, text, comma: '' };
      lines.push(line);
      name = undefined;
      if (text === '{' || text === '[') open.push(line);
    }
  }
  return lines;
}

export function isJsonContainer(text: string): boolean {
  try {
    return /^\s*[{[]/.test(text) && typeof JSON.parse(text) === 'object';
  } catch {
    return false;
  }
}
