/** Reads Markdown with the additions of Obsidian: `[[links]]`, embeds, highlights and comments. */
import { Marked, type Token, type TokenizerExtension, type Tokens } from 'marked';

import { tickAt, withTick, type CheckboxTick } from '../data/ticks.js';

/** A link or picture within the workspace. */
export interface LocalTarget {
  /** Empty for the same file. */
  readonly file: string;
  /** A heading, or `^` and the id of a block. Empty for the top. */
  readonly place: string;
}

export interface ParsedMarkdown {
  readonly tokens: readonly Token[];
  /** The files that its links and pictures name. */
  readonly targets: readonly string[];
  /** The items with a checkbox, in the order of the text. */
  readonly tasks: readonly Tokens.ListItem[];
}

type Fill = (match: RegExpExecArray, lex: (text: string) => Token[]) => object;

function inline(
  name: string,
  start: RegExp,
  pattern: RegExp,
  fill: Fill = () => ({}),
): TokenizerExtension {
  return {
    name,
    level: 'inline',
    start: (source) => start.exec(source)?.index,
    tokenizer(source) {
      const match = pattern.exec(source);
      if (match === null) return undefined;
      return { type: name, raw: match[0], ...fill(match, (text) => this.lexer.inlineTokens(text)) };
    },
  };
}

const marked = new Marked({
  // Obsidian, like GitHub's issues, shows each line break.
  breaks: true,
  extensions: [
    inline(
      'wikilink',
      /!?\[\[/,
      /^(!?)\[\[([^[\]|\n]+?)(?:\\?\|([^[\]\n]*))?\]\]/,
      ([, mark, href, text = '']) => ({
        isEmbed: mark === '!',
        href,
        text,
      }),
    ),
    inline('highlight', /==/, /^==(?=\S)([^=\n]+)==/, ([, text], lex) => ({ tokens: lex(text!) })),
    inline('comment', /%%/, /^%%[^]*?%%/),
    inline('blockId', /(?:^| )\^[\w-]+$/m, /^ ?(\^[\w-]+)(?=\n|$)/, ([, text]) => ({ text })),
    inline('footnote', /\[\^/, /^\[\^([\w-]+)\]/, ([, text]) => ({ text })),
    {
      name: 'comment',
      level: 'block',
      tokenizer(source) {
        const [raw] = /^%%(?:(?!%%)[^])*%% *(?:\n|$)/.exec(source) ?? [];
        return raw === undefined ? undefined : { type: 'comment', raw };
      },
    },
    {
      // Without this, a footnote of one word would be read as the definition of a link.
      name: 'footnoteText',
      level: 'block',
      tokenizer(source) {
        const [raw, label, text = ''] = /^\[\^([\w-]+)\]: *(.*)\n?/.exec(source) ?? [];
        if (raw === undefined) return undefined;
        return { type: 'footnoteText', raw, label, tokens: this.lexer.inline(text) };
      },
    },
  ],
});

export function parseMarkdown(text: string): ParsedMarkdown {
  const tokens = marked.lexer(text);
  const targets = new Set<string>();
  const tasks: Tokens.ListItem[] = [];
  void marked.walkTokens(tokens, (token) => {
    const file = localTargetOf(token)?.file;
    if (file) targets.add(file);
    if (token.type === 'list_item' && token.task) tasks.push(token as Tokens.ListItem);
  });
  return { tokens, targets: [...targets], tasks };
}

/** Null for other tokens than links and pictures, and for addresses on the web. */
export function localTargetOf(token: Token): LocalTarget | null {
  if (!['link', 'image', 'wikilink'].includes(token.type)) return null;
  const { href } = token as Tokens.Link;
  const isUrl = token.type !== 'wikilink';
  if (isUrl && /^([a-z][a-z\d+.-]*:|\/\/)/i.test(href)) return null;
  const [file = '', ...places] = href
    .split('#')
    .map((part) => (isUrl ? decodeUrl(part) : part).trim());
  return { file, place: places.at(-1) ?? '' };
}

function decodeUrl(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

/** Equal for a heading and for the ways in which links spell it, such as `Next steps` and `next-steps`. */
export function anchorOf(place: string): string {
  return place.toLowerCase().replace(/[^\p{L}\p{N}^]+/gu, '');
}

/** The blocks that an embed of `place` shows: a heading's section, one block, or everything. */
export function sectionOf(tokens: readonly Token[], place: string): readonly Token[] {
  if (place === '') return tokens;
  const blocks = tokens.filter(({ type }) => type !== 'space');
  if (place.startsWith('^')) {
    const at = blocks.findIndex(({ raw }) => raw.split(/\s+/).includes(place));
    // The id of a list, a quote or a table is a paragraph of its own after it.
    return blocks.slice(blocks[at]?.raw.trim() === place ? at - 1 : at, at + 1);
  }
  const depthOf = (token: Token | undefined): number =>
    token?.type === 'heading' ? (token as Tokens.Heading).depth : Infinity;
  const from = blocks.findIndex(
    (token) =>
      token.type === 'heading' && anchorOf((token as Tokens.Heading).text) === anchorOf(place),
  );
  const to = blocks.findIndex((token, at) => at > from && depthOf(token) <= depthOf(blocks[from]));
  return from < 0 ? [] : blocks.slice(from, to < 0 ? undefined : to);
}

/** The start of a line, up to the mark in its checkbox. */
const BEFORE_MARK = /^[-*+>\d.) \t]*\[(?=[ xX]\])/;

/**
 * Finds the line of the checkbox with this number. The parser gives no positions, and code or a
 * comment may have lines that look the same, so it tries lines until the right box changes.
 */
export function findTick(text: string, task: number, isChecked: boolean): CheckboxTick | null {
  const lines = text.split('\n');
  const candidates = lines.flatMap((line, at) => {
    const column = BEFORE_MARK.exec(line)?.[0].length;
    return column === undefined ? [] : [{ at, column }];
  });
  for (const { at, column } of candidates.slice(task)) {
    const tick = tickAt(lines, at, column, isChecked);
    const item = parseMarkdown(withTick(text, tick) ?? text).tasks[task];
    if (item?.checked === isChecked) return tick;
  }
  return null;
}
