import { parseAst } from 'rolldown/parseAst';

/** A function of a compiled module. Its positions are offsets in the text before it was marked. */
export interface FoundFunction {
  readonly name: string;
  readonly start: number;
  readonly end: number;
  /** The number of the function in which it stands, if any. */
  readonly outer: number | undefined;
}

/** A node of the ESTree syntax tree, of which only this much is known. */
interface SyntaxNode {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly id?: SyntaxNode | null;
  readonly key?: SyntaxNode;
  readonly body?: unknown;
}

/** Numbers the functions of a module from `first` on, and lets each call `$enter` until it is `$entered`. No code changes its line. */
export function markFunctions(code: string, first: number): { marked: string; functions: FoundFunction[] } {
  const functions: FoundFunction[] = [];
  const insertions: [at: number, text: string][] = [];
  const visit = (node: SyntaxNode, parent: SyntaxNode | undefined, outer: number | undefined): void => {
    const number = node.type.includes('Function') ? first + functions.length : undefined;
    if (number !== undefined) {
      const id = node.id ?? parent?.key ?? parent?.id;
      functions.push({
        name: id ? code.slice(id.start, id.end) : '(anonymous)',
        start: node.start,
        end: node.end,
        outer,
      });
      const { type, start, end } = node.body as SyntaxNode;
      const mark = `$entered[${number}]||$enter(${number})`;
      if (type === 'BlockStatement') insertions.push([start + 1, `${mark};`]);
      else insertions.push([start, `(${mark},`], [end, ')']);
    }
    for (const child of Object.values(node).flat())
      if (typeof child?.type === 'string') visit(child, node, number ?? outer);
  };
  visit(parseAst(code), undefined, undefined);
  let marked = code;
  for (const [at, text] of insertions.sort(([one], [other]) => other - one))
    marked = marked.slice(0, at) + text + marked.slice(at);
  return { marked, functions };
}
