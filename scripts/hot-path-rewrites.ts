/**
 * Two rewrites of MemDB's modules in the server's bundle, which V8 does not do itself
 * (docs/decisions/runtime.md). Neither changes what the code does, nor moves it to another line.
 */
import { parseAst } from 'rolldown/parseAst';

/** Returns the exports of the module that a specifier names, or undefined if they may differ at run time. */
export type ExportsOf = (specifier: string) => Promise<Readonly<Record<string, unknown>> | undefined>;

/** A node of the ESTree syntax tree, of which only this much is known. */
interface SyntaxNode {
  readonly type: string;
  readonly start: number;
  readonly end: number;
  readonly name?: string;
  readonly computed?: boolean;
  readonly key?: SyntaxNode;
  readonly object?: SyntaxNode;
  readonly property?: SyntaxNode;
  readonly body?: unknown;
}

interface Edit {
  readonly node: SyntaxNode;
  readonly text: string;
}

/** The name of an enumeration, such as `Opcode`. No local variable has such a name, so none can shadow it. */
const ENUMERATION_NAME = /^[A-Z][a-z]/;

export class HotPathRewrites {
  /** Numbers the classes of all modules, since a subclass may have private methods of the same names as its base. */
  #classes = 0;

  async apply(code: string, exportsOf: ExportsOf): Promise<string> {
    const program = parseAst(code);
    const imported = new Map<string, unknown>();
    for (const statement of program.body) {
      if (statement.type !== 'ImportDeclaration') continue;
      for (const specifier of statement.specifiers) {
        if (specifier.type !== 'ImportSpecifier' || specifier.imported.type !== 'Identifier') continue;
        if (!ENUMERATION_NAME.test(specifier.local.name)) continue;
        imported.set(specifier.local.name, (await exportsOf(statement.source.value))?.[specifier.imported.name]);
      }
    }
    const edits = [...inlineEnumerations(program, imported), ...this.#makePrivateMethodsOrdinary(program, new Map())];
    let rewritten = code;
    for (const { node, text } of edits.sort((one, other) => other.node.start - one.node.start))
      rewritten = rewritten.slice(0, node.start) + text + rewritten.slice(node.end);
    return rewritten;
  }

  /**
   * `this.#flush()` becomes `this.flush$7()`. Private fields stay: as properties they would show in JSON and in logs.
   * `names` maps the private names of the enclosing classes to their replacements.
   */
  *#makePrivateMethodsOrdinary(node: SyntaxNode, names: ReadonlyMap<string, string>): Generator<Edit> {
    const text = node.type === 'PrivateIdentifier' ? names.get(node.name as string) : undefined;
    if (text !== undefined) yield { node, text };
    const inner = node.type === 'ClassBody' ? this.#namesInClass(node, names) : names;
    for (const child of childrenOf(node)) yield* this.#makePrivateMethodsOrdinary(child, inner);
  }

  #namesInClass({ body }: SyntaxNode, outer: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
    const names = new Map(outer);
    const number = ++this.#classes;
    for (const { type, key } of body as readonly SyntaxNode[]) {
      if (key?.type !== 'PrivateIdentifier') continue;
      if (type === 'MethodDefinition') names.set(key.name as string, `${key.name}$${number}`);
      else names.delete(key.name as string);
    }
    return names;
  }
}

/** `Opcode.get` becomes `(16)`. */
function* inlineEnumerations(node: SyntaxNode, imported: ReadonlyMap<string, unknown>): Generator<Edit> {
  const { type, computed, object, property } = node;
  const isMember = type === 'MemberExpression' && !computed && object?.type === 'Identifier';
  const members = isMember ? imported.get(object.name as string) : undefined;
  const value = members?.constructor === Object ? Reflect.get(members, property?.name as string) : undefined;
  if (Number.isInteger(value)) yield { node, text: `(${value})` };
  else for (const child of childrenOf(node)) yield* inlineEnumerations(child, imported);
}

function childrenOf(node: SyntaxNode): SyntaxNode[] {
  const children: SyntaxNode[] = [];
  for (const value of Object.values(node)) {
    if (Array.isArray(value)) children.push(...value.filter(isNode));
    else if (isNode(value)) children.push(value);
  }
  return children;
}

function isNode(value: Partial<SyntaxNode> | null | undefined): boolean {
  return typeof value?.type === 'string';
}
