import { escapeControlCharacters, escapeToSingleLine } from '../../model/control-characters.js';
import type { CliIo } from '../../terminal/cli-io.js';
import type { Failure } from '../../terminal/failure.js';
import type { JsonObject, JsonValue } from '../../terminal/json-value.js';

/**
 * Writes the output of a command. With `--json`, exactly one JSON document goes to standard output, even on failure
 * (`line` is the exception). Without it, results go to standard output and all else to standard error. Stored text is
 * untrusted, so its control characters are escaped on a terminal; a pipe gets the raw bytes.
 */
export class Report {
  readonly json: boolean;
  readonly #io: CliIo;
  #written = false;
  /** How many items of the current list were written; undefined outside a list. */
  #listed: number | undefined;

  constructor(io: CliIo, json: boolean) {
    this.#io = io;
    this.json = json;
  }

  /** Prints the result of the command: `document` with `--json`, otherwise `text`. */
  result(document: JsonValue, text: string | Uint8Array): void {
    if (!this.json) this.#write(text);
    else if (!this.#written) this.#write(`${JSON.stringify(document)}\n`);
    this.#written = true;
  }

  /** Prints one result of a streaming command. With `--json`, each result is a document on its own line. */
  line(document: JsonValue, text: string): void {
    this.#write(`${this.json ? JSON.stringify(document) : text}\n`);
  }

  /** Begins printing a list that is too long to hold in memory. Its items follow through `listItem`. */
  beginList(name: string): void {
    this.#listed = 0;
    if (this.json) this.#io.writeOutput(`{${JSON.stringify(name)}:[`);
  }

  /** Prints one item of the list begun by `beginList`: `document` with `--json`, otherwise `text` as one line. */
  listItem(document: JsonValue, text: string | Uint8Array): void {
    const comma = this.#listed === 0 ? '' : ',';
    this.#listed = (this.#listed ?? 0) + 1;
    if (this.json) this.#write(`${comma}${JSON.stringify(document)}`);
    else if (!this.#io.outputIsTerminal) this.#io.writeOutput(text);
    else this.#io.writeOutput(`${escapeToSingleLine(asString(text).slice(0, -1))}\n`);
  }

  /** Like `listItem` for each, whose text is its document. A pipe or file gets them in one write. */
  listDocuments(documents: readonly JsonValue[]): void {
    const lines = documents.map((document) => `${JSON.stringify(document)}\n`);
    if (this.json || this.#io.outputIsTerminal)
      for (const [at, line] of lines.entries()) this.listItem(documents[at], line);
    else if (lines.length > 0) this.#io.writeOutput(lines.join(''));
  }

  /** Ends the list begun by `beginList`. With `--json`, `fields` are printed after the list in the same document. */
  endList(fields: JsonObject): void {
    if (this.json) this.#io.writeOutput(`],${JSON.stringify(fields).slice(1)}\n`);
    this.#listed = undefined;
    this.#written = true;
  }

  /** Writes a remark to standard error. */
  note(text: string): void {
    this.#io.writeError(escapeControlCharacters(text.endsWith('\n') ? text : `${text}\n`));
  }

  failure(failure: Failure): void {
    const { exitCode, problems, ...rest } = failure;
    const listed = problems?.map(({ source, key, message }) => ({ source, key: key ?? null, message }));
    const error = { ...rest, problems: listed, exitCode };
    if (this.json && this.#listed !== undefined) {
      this.endList({ count: this.#listed, complete: false, error });
    } else if (this.json) this.result({ error }, '');
    else this.#io.writeError(escapeControlCharacters(failureText(failure)));
  }

  #write(text: string | Uint8Array): void {
    this.#io.writeOutput(this.#io.outputIsTerminal ? escapeControlCharacters(asString(text)) : text);
  }
}

function asString(text: string | Uint8Array): string {
  return typeof text === 'string' ? text : Buffer.from(text.buffer, text.byteOffset, text.length).toString();
}

function failureText(failure: Failure): string {
  const lines = failure.message.split('\n').map((line, index) => (index === 0 ? `memdb: ${line}` : `       ${line}`));
  if (failure.outcome === 'unknown')
    lines.push('       The outcome is unknown: the write may have been applied, or may yet be.');
  if (failure.hint !== undefined) lines.push(`       ${failure.hint}`);
  return `${lines.join('\n')}\n`;
}
