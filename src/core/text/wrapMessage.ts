/** Breaks a message into lines that fit a window, and keeps each command in it on one line. */

/** A narrower window is probably a terminal that doesn't know its size. */
const COLUMNS_MIN = 20;
/** A word, with the spaces that it has in quotes. */
const WORD = /(?:(?<!\w)(?:'[^']*'|"[^"]*")|\S)+ */g;
const PROGRAM =
  /^\(?(wn|git|ssh|ssh-\w+|sudo|npm|mv|cp|rm|cd|mkdir|chmod|chown|export|systemctl|loginctl|[A-Z_]+=\S*) $/;
/** In `no wn repository`, the program's name begins no command. */
const BEFORE_NOUN = /^(no|an?|the|this|its|another|newer|older|own) $/;
const CLAUSE_END = /[\w'"…@*/][;,:.)]+ *$/;
const PLAIN_WORD = /^[a-z]+[;,:.)]* *$/;
// eslint-disable-next-line no-control-regex -- colours take no room
const COLOUR = /\u001b\[\d+m/g;

/**
 * Further lines get the first line's indentation and `hanging` more spaces. A word or command that
 * is wider than the window stays whole, because a line break would spoil it for copying.
 */
export function wrapMessage(text: string, columns: number, hanging = 2): string {
  if (!(columns >= COLUMNS_MIN) || visibleWidth(text) <= columns) return text;
  const indent = /^ */.exec(text)![0];
  const margin = indent + ' '.repeat(hanging);
  const lines: string[] = [];
  let line = indent;
  for (const piece of unbreakablePieces(text, columns - margin.length)) {
    if (line.trim() !== '' && visibleWidth(line + piece.trimEnd()) > columns) {
      lines.push(line.trimEnd());
      line = margin;
    }
    line += piece;
  }
  return [...lines, line.trimEnd()].join('\n');
}

/** The number of characters, without colour codes. */
export function visibleWidth(text: string): number {
  return [...text.replace(COLOUR, '')].length;
}

/** A command runs from a program's name to the end of the clause. */
function* unbreakablePieces(text: string, width: number): Generator<string> {
  const words = text.match(WORD) ?? [];
  const bare = words.map((word) => word.replace(COLOUR, ''));
  for (let start = 0; start < words.length;) {
    let end = start + 1;
    if (PROGRAM.test(bare[start]!) && !BEFORE_NOUN.test(bare[start - 1] ?? '')) {
      end = clauseEnd(bare, start);
      // The clause may be a sentence that only begins with a command.
      const isTooWide = visibleWidth(bare.slice(start, end).join('').trimEnd()) > width;
      const last = bare.slice(start, end).findLastIndex((word) => !PLAIN_WORD.test(word));
      if (isTooWide) end = Math.min(end, start + Math.max(last, 0) + 2);
    }
    yield words.slice(start, end).join('');
    start = end;
  }
}

/** The index after the clause's last word. The parenthesis of a `$(…)` belongs to the command. */
function clauseEnd(words: readonly string[], start: number): number {
  let isInside = false;
  for (let at = start; at < words.length; at++) {
    const word: string = `${isInside ? '$(' : ''}${words[at]!}`.replace(/\$\([^)]*\)/g, 'word');
    if (CLAUSE_END.test(word)) return at + 1;
    isInside = word.includes('$(');
  }
  return words.length;
}
