/**
 * Reads `assignee: @ann`. YAML forbids a value that begins with `@`, but Backlog.md has written
 * such lines, and people type them. Only readers accept them: `renderFields.ts` must go on taking
 * the front matter for broken, since every version of `wn` has to render the same bytes. So a
 * change of a field first puts the quotes into the text.
 */
import { parseFrontMatterFields, type TextAndMatter } from './frontMatter.js';

/** `key: @ann` and `- @ann`, up to a comment. */
const ALONE = /^( *(?:[\w-]+:|-) +)(@(?:[^\r\n#']*?[^\r\n#' ])??)(?= *(?: #[^\r\n]*)?\r?$)/gm;
const FLOW_LIST = /^ *[\w-]+: +\[[^\r\n]*/gm;
const IN_LIST = /(?<=[[,] {0,8})@[\w./-]+(?= *[,\]])/g;

/** Returns the text as it is, unless quotes around its handles repair its front matter. */
export function withQuotedHandles(text: string): string {
  return readWithHandles(text).text;
}

/** The front matter of a text, and the text with quotes to which its offsets refer. */
export function readWithHandles(text: string): TextAndMatter {
  const matter = parseFrontMatterFields(text);
  const front = matter.ok ? '' : text.slice(0, matter.end);
  if (!front.includes('@')) return { text, matter };
  const quoted =
    front.replace(ALONE, "$1'$2'").replace(FLOW_LIST, (line) => line.replace(IN_LIST, "'$&'")) +
    text.slice(front.length);
  const repaired = parseFrontMatterFields(quoted);
  return repaired.ok ? { text: quoted, matter: repaired } : { text, matter };
}
