/** Puts the table of the files in `.wn` into the page of the data format. */
import { DATA_FILES } from '../src/repo/dataFiles.js';

const TABLE = /(?<=^## The repository's folder\n[^|]*)(?:^\|.*\n)+/m;

export function withDataFiles(page: string): string {
  if (!TABLE.test(page)) throw new Error('format.md has no table under "The repository\'s folder"');
  const lines = DATA_FILES.map(({ patterns, description, holds, purge, damage }) => {
    const paths = patterns.map((pattern) => `\`${pattern}\``).join(', ');
    return [paths, description.replaceAll('’', "'"), holds, purge, damage];
  }).sort(([a = ''], [b = '']) => (a < b ? -1 : 1));
  const head = ['path', 'content', "users' data", 'purge', 'damage'];
  const table = [head, head.map(() => '-'), ...lines].map((cells) => `| ${cells.join(' | ')} |\n`);
  return page.replace(TABLE, () => table.join(''));
}
