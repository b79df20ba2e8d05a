/** Seeded merges in all formats, and one hash of their results. */
import { createHash } from 'node:crypto';
import { Seeded } from '../../sim/random.js';
import {
  ENTRY_FORMATS,
  newEntries,
  printEntries,
  withAdditions,
  withChange,
  type EntryFormat,
} from './entries.js';
import type { TextMerge } from './inOrder.js';

const FORMATS: readonly EntryFormat[] = [
  ...ENTRY_FORMATS,
  { path: 'rows.csv', head: 'a,b,c|', entry: 'x,%,y|@,%,y|' },
  { path: 'list.json', head: '[|', entry: '{"a": ["@ and more"], "b": "%"},|', foot: '0]|' },
  { path: 'args.yaml', head: 'args:|', entry: '  - -e|  - @|  - %|' },
  { path: 'keys.toml', entry: '[@]|city = "%"|' },
  { path: 'keys.ini', entry: '[@]|city = %|' },
  { path: 'tags.md', head: '---|tags:|', entry: '  - @ %|', foot: '---|Text.|' },
  { path: 'prose.txt', entry: 'We saw @ on the long way to %. It rained. ' },
  { path: 'todo.md', entry: '- [ ] pay the rent for @ in %|' },
];

export function hashOfMerges(merge: TextMerge, rounds: number): string {
  const [hash, random] = [createHash('sha256'), new Seeded(1)];
  for (const format of FORMATS) {
    for (let round = 0; round < rounds; round++) {
      const base = newEntries(random, 'old', 3);
      const [earlier, later] = ['ann', 'ben'].map((author) =>
        printEntries(format, withAdditions(random, withChange(random, base, author), author)),
      );
      const { text, clashes } = merge(format.path, printEntries(format, base), earlier!, later!);
      hash.update(
        JSON.stringify([text, clashes.map(({ range, lost, keptSide }) => [range, lost, keptSide])]),
      );
    }
  }
  return hash.digest('hex').slice(0, 16);
}
