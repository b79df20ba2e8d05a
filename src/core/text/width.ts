/** Measures, pads and cuts a text by the columns that it takes in a terminal. */
import { eastAsianWidth } from 'get-east-asian-width';

// eslint-disable-next-line no-control-regex -- colours take no room
const COLOUR = /\u001b\[\d+m/g;
/** Accents, invisible characters, and the later parts of a Korean syllable as macOS spells it. */
const ZERO_WIDTH = /(?!\xad)[\p{Mn}\p{Me}\p{Cf}\u1160-\u11ff]/u;

function characterWidth(character: string): number {
  if (character < '\x80') return 1;
  return ZERO_WIDTH.test(character) ? 0 : eastAsianWidth(character.codePointAt(0)!);
}

/** Counts as wcwidth(3) and Git do, so a Japanese letter takes two columns. Skips colour codes. */
export function visibleWidth(text: string): number {
  let width = 0;
  for (const character of text.replace(COLOUR, '')) width += characterWidth(character);
  return width;
}

/** The spaces that fill `text` up to `width`. */
export function paddingFor(text: string, width: number): string {
  return ' '.repeat(Math.max(0, width - visibleWidth(text)));
}

/** Ends a wider text with `ending`. The text must have no colour codes. */
export function truncate(text: string, width: number, ending = '…'): string {
  if (visibleWidth(text) <= Math.max(width, 0)) return text;
  let [kept, room] = ['', width - visibleWidth(ending)];
  for (const character of text) {
    room -= characterWidth(character);
    if (room < 0) break;
    kept += character;
  }
  return kept + ending;
}
