/**
 * Reads the plainest front matter without the YAML library: on each line a key with a word, a
 * quoted string or a list of words. Nearly all front matter is like that, and this is a hundred
 * times faster. Any other line makes it give up, and the library reads the whole. A test compares
 * both.
 */
import type { FrontMatterEntry, Range, YamlStyle } from './frontMatter.js';
import type { FieldValue } from './field.js';
import { parsePlainScalar } from './yaml.js';

/** A scalar that starts no other node, and holds neither `: ` nor ` #`. */
const PLAIN = String.raw`-?[\p{L}\p{N}/](?:(?:[\p{L}\p{M}\p{N}_./+,;()'"!?&*@=~$%|<> -]|:(?! ))*[\p{L}\p{M}\p{N}_./+,;()'"!?&*@=~$%|<>-])?`;
const DOUBLE = String.raw`"([\p{L}\p{M}\p{N}\p{S} !#-'*-/:;?@[\]_{}()-]*)"`;
const SINGLE = String.raw`'([\p{L}\p{M}\p{N}\p{S} !-&*-/:;?@[\]_{}()\\-]*)'`;
const WORD = '[A-Za-z0-9][A-Za-z0-9_./-]*';
const LIST = String.raw`\[(${WORD}(?:, ${WORD})*)\]`;
const LINE = String.raw`^([A-Za-z_][A-Za-z0-9_-]{0,99}):(?:( +)(${PLAIN}|${DOUBLE}|${SINGLE}|${LIST}))?(?: *| +#[^\r]*)$`;
/**
 * For lines in ASCII, since V8 takes milliseconds to load Unicode's tables for the pattern above.
 */
const ASCII_LINE = LINE.replaceAll(String.raw`\p{L}`, 'A-Za-z')
  .replaceAll(String.raw`\p{M}`, '')
  .replaceAll(String.raw`\p{N}`, '0-9')
  .replaceAll(String.raw`\p{S}`, '$+<=>^`|~');
const ASCII = /^[\0-\x7f]*$/;
/** Made at first use. */
let asciiPattern: RegExp | undefined;
let unicodePattern: RegExp | undefined;
const SKIPPED = /^(?:#[^\r]*)?$/;

/** Every entry of the lines in `content`, even repeated ones; null if the library must read it. */
export function parseSimpleFrontMatter(
  text: string,
  content: Range,
): readonly FrontMatterEntry[] | null {
  const entries: FrontMatterEntry[] = [];
  let [at] = content;
  while (at < content[1]) {
    const next = text.indexOf('\n', at) + 1;
    const line = text.slice(at, next - 1);
    if (!SKIPPED.test(line)) {
      const match = patternFor(line).exec(line);
      if (match === null) return null;
      entries.push(entryOf(match, [at, next]));
    }
    at = next;
  }
  return entries;
}

function patternFor(line: string): RegExp {
  if (ASCII.test(line)) return (asciiPattern ??= new RegExp(ASCII_LINE, 'u'));
  return (unicodePattern ??= new RegExp(LINE, 'u'));
}

function entryOf(match: RegExpExecArray, lineRange: Range): FrontMatterEntry {
  const [, key = '', lead = '', spelled = '', double, single, list] = match;
  const slotStart = lineRange[0] + key.length + 1;
  const valueStart = slotStart + lead.length;
  const valueEnd = valueStart + spelled.length;
  let value: FieldValue;
  let style: YamlStyle = 'plain';
  if (double !== undefined) [value, style] = [double, 'double'];
  else if (single !== undefined) [value, style] = [single, 'single'];
  else if (list !== undefined) [value, style] = [list.split(', ').map(parsePlainScalar), 'flow'];
  else value = parsePlainScalar(spelled);
  return {
    key,
    value,
    style,
    scalar: style !== 'flow',
    slot: [slotStart, valueEnd],
    valueRange: [valueStart, valueEnd],
    lineRange,
  };
}
