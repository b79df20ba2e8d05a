/**
 * Reads `assignee: @ann`. YAML forbids a value that begins with `@`, but Backlog.md has written
 * such lines, and people type them. Only readers accept them: `renderFields.ts` must go on taking
 * the front matter for broken, since every version of `wn` has to render the same bytes. So an
 * edit of the file, or a change of a field, first puts the quotes into the text.
 */
import { CST, Lexer } from 'yaml';
import { parseFrontMatterFields, type TextAndMatter } from './frontMatter.js';

/** `key: @ann` and `- @ann`, up to a comment. */
const ALONE = /^( *(?:[\w-]+:|-) +)(@(?:[^\r\n#']*?[^\r\n#' ])??)(?= *(?: #[^\r\n]*)?\r?$)/gm;
const IN_LIST = /([[,] {0,8})(@[\w./-]+)(?= *[,\]])/g;

/** Returns the text as it is, unless quotes around its handles repair its front matter. */
export function withQuotedHandles(text: string): string {
  return readWithHandles(text).text;
}

/** The front matter of a text, and the text with quotes to which its offsets refer. */
export function readWithHandles(text: string): TextAndMatter {
  const matter = parseFrontMatterFields(text);
  const front = matter.ok ? '' : text.slice(0, matter.end);
  if (!front.includes('@')) return { text, matter };
  const quoted = quoteValues(quoteValues(front, ALONE), IN_LIST) + text.slice(front.length);
  const repaired = parseFrontMatterFields(quoted);
  return repaired.ok ? { text: quoted, matter: repaired } : { text, matter };
}

/** Quotes a match only where a value begins. In a string or a comment, `- @ann` is the user's text. */
function quoteValues(front: string, pattern: RegExp): string {
  // At the top level, this would load the YAML parser for every commit.
  const marksWithoutText: readonly string[] = [CST.DOCUMENT, CST.FLOW_END, CST.SCALAR];
  const starts = new Set<number>();
  let offset = 0;
  for (const token of new Lexer().lex(front)) {
    if (token.startsWith('@')) starts.add(offset);
    if (!marksWithoutText.includes(token)) offset += token.length;
  }
  return front.replace(pattern, (match: string, lead: string, handle: string, at: number) =>
    starts.has(at + lead.length) ? `${lead}'${handle}'` : match,
  );
}
