/** Draws what a terminal shows as an SVG whose text can be selected and searched. */
import { stripVTControlCharacters } from 'node:util';

const [WIDTH, LINE, LEFT, TOP] = [860, 20, 20, 48];
/** By the code of the colour or weight (ECMA-48, SGR). */
const STYLES: Readonly<Record<string, string>> = {
  1: 'font-weight="bold"',
  2: 'fill="#8b949e"',
  31: 'fill="#ff7b72"',
  32: 'fill="#7ee787"',
  33: 'fill="#e3b341"',
  36: 'fill="#79c0ff"',
};

export function picture(title: string, lines: readonly string[]): string {
  const height = TOP + lines.length * LINE + 8;
  const rows = lines.map(
    (line, index) => `<text x="${LEFT}" y="${TOP + index * LINE + 14}">${styled(line)}</text>`,
  );
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${WIDTH} ${height}" width="${WIDTH}" role="img">
<title>${escaped(title)}</title>
<rect width="100%" height="100%" rx="8" fill="#0d1117"/>
<g fill="#30363d"><circle cx="24" cy="22" r="6"/><circle cx="44" cy="22" r="6"/><circle cx="64" cy="22" r="6"/></g>
<g fill="#e6edf3" font-family="ui-monospace, Menlo, Consolas, monospace" font-size="14" xml:space="preserve">
${rows.join('\n')}
</g>
</svg>
`;
}

/** A run of text behind each code; one that has no style here ends the last. */
function styled(line: string): string {
  const [first = '', ...runs] = line.split('\x1b[');
  const spans = runs.map((run) => {
    const [, code = '', text = ''] = /^([\d;]*)m(.*)$/.exec(run) ?? [];
    const style = STYLES[code];
    if (text === '') return '';
    return style === undefined ? escaped(text) : `<tspan ${style}>${escaped(text)}</tspan>`;
  });
  return escaped(first) + spans.join('');
}

function escaped(text: string): string {
  return stripVTControlCharacters(text)
    .replace(/&/g, '&amp;')
    .replace(/</g, '&lt;')
    .replace(/>/g, '&gt;');
}
