/** What the merge knows about single lines: which are headings, items, keys or labels. */
import { isProse } from '../common/units.js';

export interface LineSyntax {
  readonly prose: boolean;
  /** Matches one character for each level. */
  readonly heading: RegExp;
  /** Checks for a line that means the same without its neighbours. */
  readonly isItem: (line: string) => boolean;
}

/** A heading begins with one sign for each level. The section of an INI file has level 1. */
export const HEADINGS = {
  markdown: /^#{1,6}(?=[ \t]+\S)/,
  org: /^\*+(?=[ \t]+\S)/,
  asciidoc: /^=+(?=[ \t]+\S)/,
  ini: /^\[(?=[^\]]+\]\s*$)/,
} as const;

export function headingPatternOf(path: string): RegExp {
  if (/\.org$/i.test(path)) return HEADINGS.org;
  if (/\.(?:adoc|asciidoc|asc|typ|wiki)$/i.test(path)) return HEADINGS.asciidoc;
  return isIni(path) ? HEADINGS.ini : HEADINGS.markdown;
}

export function isIni(path: string): boolean {
  return /\.(?:ini|cfg|conf|editorconfig|gitconfig)$/i.test(path);
}

export const ITEM = /^\s*(?:[-*+\u2022]|\d{1,9}[.)]|\[[ xX]\])\s/;
/** Files that are lists of lines. */
const LIST =
  /(?:^|\/)(?:\.\w*ignore|\.gitattributes|CODEOWNERS|hosts|(?:requirements[\w-]*|todo|done)\.txt)$|\.(?:csv|tsv|lst|list)$/i;
const IMPORT = /^\s*(?:import|from|use|using|require|include|#include|@import|@use)\b/;
/** A table's row, a footnote or link, a property in Logseq, or a package in LaTeX. */
const PROSE_ITEM = /^\s*(?:\||\[[^\]]+\]:\s|[\w-]+::\s|\\usepackage\b)/;

/** An assignment in a program depends on the lines around it. */
const STATEMENT = /^\s|[;)]\s*$/;

export const CODE_SYNTAX: LineSyntax = {
  prose: false,
  heading: /^\[(?=\[?[\w"][^\],]*\]\]?\s*$)/,
  isItem: (line) => IMPORT.test(line) || (SETTING.test(line) && !STATEMENT.test(line)),
};

export function syntaxOf(path: string): LineSyntax {
  const isItem = (line: string): boolean => ITEM.test(line) || PROSE_ITEM.test(line);
  const syntax = isProse(path)
    ? { prose: true, heading: headingPatternOf(path), isItem }
    : CODE_SYNTAX;
  return LIST.test(path) ? { ...syntax, isItem: () => true } : syntax;
}

const SETTING =
  /^\s*("?[\p{L}_][\p{L}\p{N}_.-]*(?: [\p{L}\p{N}_.-]+){0,3}"?)\s*(?:::?(?=\s)|=(?![=>]))/u;
const KEYS = [
  /^\s*(?:[a-z]+ ){0,3}((?:function|def|fn|func|class|interface|struct|enum) \w+)\s*[({:<]/,
  SETTING,
  /^\s*(:[\w-]+:) +\S/,
  /^\s*(<[\w:.-]+ (?:name|key)="[^"]*")/,
  // The properties of a contact or an event that may occur only once.
  /^(FN|N|BDAY|UID|SUMMARY|LOCATION|DESCRIPTION|STATUS|DTSTART|DTEND|DUE|RRULE|PRIORITY)[:;]/,
];

/** The key that a line sets among its siblings, as in `port = 22` or `function main() {`. */
export function keySetBy(line: string): string | undefined {
  for (const pattern of KEYS) {
    const key = pattern.exec(line)?.[1];
    if (key !== undefined) return key;
  }
  return undefined;
}

const LABELS = [
  // Footnotes and links in Markdown, org and reStructuredText.
  /^ {0,3}\[[^\]\n]+\]:(?=\s)|^\[fn:[\w-]+\]|^\.\. (?:_[^:\n]+:|\[#?\w+\])/,
  /\\(?:label|bibitem|newcommand)\{[^{}]+\}/,
  /^msgid ".+"/,
  // An entry of BibTeX, and anchors in HTML, Markdown and Obsidian.
  /\{(?<=^@\w+\{)[^,\s]+,|\sid="[^"]+"|\{#[\w:-]+\}| \^[\w-]+$/,
];
const LABEL = new RegExp(LABELS.map(({ source }) => source).join('|'), 'gm');

/** The labels that a line defines for the whole file. */
export function labelsDefinedBy(line: string): readonly string[] {
  return line.match(LABEL) ?? [];
}

export function hasWords(text: string): boolean {
  return /[\p{L}\p{N}]/u.test(text);
}

export function isBlank(line: string | undefined): boolean {
  return line === undefined || !/\S/.test(line);
}

/** A line without its indentation, bullet, number and check box, which change when it moves. */
export function wordingOf(line: string): string {
  return line.replace(/^\s*(?:(?:[-*+\u2022]|\d+[.)])\s+)?(?:\[[ xX]\]\s+)?/, '').trimEnd();
}
