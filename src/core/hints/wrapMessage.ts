/** Breaks a message into lines that fit a window, and keeps each command in it on one line. */
import { COMMAND_WORDS } from './signatures.js';
import { escapeTerminal } from '../text/escapeTerminal.js';
import { visibleWidth } from '../text/width.js';

/** A narrower window is probably a terminal that doesn't know its size. */
const COLUMNS_MIN = 20;
/** Up to the end of the clause, outside of quotes. */
const SHELL_COMMAND = /^(?:\\.|'[^']*'|"[^"]*"|(?![,:] )[^;])+/;

/**
 * Further lines get the first line's indentation and `hanging` more spaces. A word or command that
 * is wider than the window stays whole, because a line break would spoil it for copying.
 */
export function wrapMessage(
  text: string,
  columns: number,
  commands: Iterable<string> = [],
  hanging = 2,
): string {
  if (!(columns >= COLUMNS_MIN) || visibleWidth(text) <= columns) return text;
  const indent = /^ */.exec(text)![0];
  const margin = indent + ' '.repeat(hanging);
  const lines: string[] = [];
  let line = indent;
  for (const piece of unbreakablePieces(text.slice(indent.length), commands)) {
    if (line.trim() !== '' && visibleWidth(line + piece.trimEnd()) > columns) {
      lines.push(line.trimEnd());
      line = margin;
    }
    line += piece;
  }
  return [...lines, line.trimEnd()].join('\n');
}

/**
 * Words and commands, with the spaces after them. A stored or received text doesn't say where its
 * commands end, so each stays whole up to the end of its clause.
 */
function* unbreakablePieces(text: string, commands: Iterable<string>): Generator<string> {
  const named = Array.from(commands, escapeTerminal).filter((command) => text.includes(command));
  const ofWn = /(?<=^|\W|\[\d+m)wn ([\w-]+)/y;
  let start = 0;
  for (let at = 0; at < text.length; at++) {
    const length = Math.max(0, ...named.map((one) => (text.startsWith(one, at) ? one.length : 0)));
    ofWn.lastIndex = at;
    const word = ofWn.exec(text)?.[1] ?? '';
    // A flag after it shows that a known command is only the start of this one.
    if (length > 0 && !text.startsWith(' -', at + length)) at += length - 1;
    else if (word === '-C' || COMMAND_WORDS.includes(word))
      at += SHELL_COMMAND.exec(text.slice(at))![0].length - 1;
    else if (text[at] === ' ' && text[at + 1] !== ' ') {
      yield text.slice(start, at + 1);
      start = at + 1;
    }
  }
  yield text.slice(start);
}
