import { anchorOf, pages, read } from '../../docs/repository-files.js';

interface Block {
  /** Its page and heading, as in `guide/production#take-backups`. */
  readonly place: string;
  readonly language: string;
  readonly text: string;
  isUsed: boolean;
}

function blocksIn(page: string): Block[] {
  let heading = '';
  return [...read(page).matchAll(/^```(\w*)\n(.*?)\n```|^#+ ([^\n]*)/gms)].flatMap(([, language, text, title]) => {
    if (title === undefined)
      return [{ place: `${page.slice('docs/'.length, -'.md'.length)}#${heading}`, language, text, isUsed: false }];
    heading = anchorOf(title);
    return [];
  });
}

const blocks: Block[] = pages.filter((page) => /^docs\/(guide|reference)\//.test(page)).flatMap(blocksIn);

/** The text of a code block below a heading. */
export function block(place: string, index = 0): string {
  const found = blocks.filter((one) => one.place === place).at(index);
  if (found === undefined) throw new Error(`${place} has no block ${index}`);
  found.isUsed = true;
  return found.text;
}

/** The places of the guide with code that no script has asked for. */
export function unusedBlocks(): string[] {
  return blocks
    .filter(({ place, language, isUsed }) => place.startsWith('guide/') && language !== 'text' && !isUsed)
    .map(({ place }) => place);
}

/** A here-document with this text. */
export const input = (text: string): string => `<<'END'\n${text}\nEND`;

/** Runs a block on the machine that its first line names. */
export const onMachine = (text: string): string => `ssh ${/^# on (\S+)/.exec(text)?.[1]} bash --norc -e ${input(text)}`;

/** A script that saves each block of a page whose first line names a file. If the page shows its output, the script runs it and compares. */
export function programsOf(page: string): string {
  const steps = blocks.flatMap((one, at) => {
    const file = /^(?:\/\/|#) (\w+\.(?:mjs|py))\n/.exec(one.text)?.[1];
    if (!one.place.startsWith(`${page}#`) || file === undefined) return [];
    one.isUsed = true;
    const save = `cat > ${file} ${input(one.text)}`;
    const shown = blocks[at + 1];
    if (shown?.place !== one.place || shown.language !== 'text') return [save];
    const command = one.language === 'js' ? 'node' : 'python3';
    return [save, `as_shop ${command} ${file} > ${file}.out`, `diff - ${file}.out ${input(shown.text)}`];
  });
  return steps.join('\n');
}
