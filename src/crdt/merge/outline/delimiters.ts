/** Finds what opens and closes the parts of a text, in any format: brackets, tags and keywords. */

export interface Delimiter {
  /** Equal for an opening delimiter and the one that closes it. */
  readonly name: string;
  readonly isOpening: boolean;
  readonly index: number;
}

export const FENCE_NAME = '```';

const DELIMITERS = [
  /^[ \t]*(```+(?!.*`)|~~~+(?= ?\w*$))/,
  /^[ \t]*(\$\$)[ \t]*$/,
  // vCard and iCalendar, org, PEM, and LaTeX.
  /(?:^(?=BEGIN:|END:)|^[ \t]*#\+|^-----|\\)(BEGIN|END|begin|end)([:_ ][\w-]+|\{[^{}\n]+\})/,
  /^[ \t]*:(PROPERTIES|LOGBOOK|END):/,
  /^#[ \t]*(if|ifdef|ifndef|endif)\b/,
  /<\/?([A-Za-z][\w:.-]*)(?:\s[^<>]*)?(?<!\/)>/,
  // Brackets in quotes and after a backslash are text.
  /"[^"\n]*"|'.'|\\[(){}]/,
  // Skipping the innermost pairs of a line saves most of the time.
  /\([^()[\]{}\n"'\\<]*\)|\[[^()[\]{}\n"'\\<]*\]/,
  /([()[\]{}])/,
];
const DELIMITER = new RegExp(DELIMITERS.map(({ source }) => source).join('|'), 'gm');
/** Each delimiter has one of these. A table often has none, and this search is much faster. */
const SIGN = /[`~$#<()[\]{}\\]|BEGIN:|END:|-----|:PROPERTIES:|:LOGBOOK:/;
const BRACKETS = '()[]{}';

export function* delimitersIn(text: string): Generator<Delimiter> {
  if (!SIGN.test(text)) return;
  let [openFence, isInMath] = ['', false];
  for (const match of text.matchAll(DELIMITER)) {
    const { index } = match;
    const [all, fence, math, verb, block, drawer, condition, tag, bracket] = match;
    if (bracket) {
      const at = BRACKETS.indexOf(bracket);
      yield { name: BRACKETS[at - (at % 2)]!, isOpening: at % 2 === 0, index };
    } else if (tag) yield { name: `<${tag}`, isOpening: all[1] !== '/', index };
    else if (block) yield { name: block, isOpening: verb!.toLowerCase() === 'begin', index };
    else if (drawer) yield { name: ':END:', isOpening: drawer !== 'END', index };
    else if (condition) yield { name: '#if', isOpening: condition !== 'endif', index };
    else if (math) {
      isInMath = !isInMath;
      yield { name: math, isOpening: isInMath, index };
    } else if (fence?.startsWith(openFence)) {
      openFence = openFence === '' ? fence : '';
      yield { name: FENCE_NAME, isOpening: openFence !== '', index };
    }
  }
}

/** The names of the delimiters that don't pair up. */
export function unbalancedIn(text: string): ReadonlySet<string> {
  const [depths, names] = [new Map<string, number>(), new Set<string>()];
  for (const { name, isOpening } of delimitersIn(text)) {
    const depth = (depths.get(name) ?? 0) + (isOpening ? 1 : -1);
    depths.set(name, depth);
    if (depth < 0) names.add(name);
  }
  for (const [name, depth] of depths) if (depth > 0) names.add(name);
  return names;
}
