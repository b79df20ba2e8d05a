/** Two people add something at the same place, and parts of both are equal. */
import assert from 'node:assert/strict';
import { lines } from './cases.js';
import { mergeByUnits } from './inOrder.js';

/** Merges what two add to a first line. A clash shows as `[later|earlier]`. */
function added(path: string, earlier: string, later: string): string {
  const first = 'first\n';
  const { text, clashes } = mergeByUnits(path, first, first + earlier, first + later);
  return clashes
    .reduceRight(
      (shown, { range: [start, end], lost }) =>
        `${shown.slice(0, start)}[${shown.slice(start, end)}|${lost}]${shown.slice(end)}`,
      text,
    )
    .slice(first.length);
}

describe('merging two additions at one place', () => {
  const wholes: readonly (readonly [name: string, path: string, one: string, other: string])[] = [
    [
      'days of a journal',
      'log.md',
      lines('', '## Tuesday', '', '- mood: good', '- slept: 7 h'),
      lines('', '## Wednesday', '', '- mood: good', '- slept: 8 h'),
    ],
    [
      'tasks with notes',
      'tasks.md',
      lines('- call Ann', '  - twice', '- pay the rent', '  - by card'),
      lines('- call Ben', '  - twice', '- paint the door', '  - by card'),
    ],
    [
      'tables',
      'tables.md',
      lines('', '| a | b |', '|---|---|', '| 1 | 2 |'),
      lines('', '| c | d |', '|---|---|', '| 3 | 4 |'),
    ],
    [
      'examples of code',
      'code.md',
      lines('', '```sh', 'wn log', '```'),
      lines('', '```sh', 'wn diff', '```'),
    ],
    [
      'cases of a switch',
      'code.c',
      lines('  case 1:', '    run();', '    break;'),
      lines('  case 2:', '    stop();', '    break;'),
    ],
    ['commands', 'run.sh', lines('start a', 'sleep 1'), lines('start b', 'sleep 1')],
    ['sections', 'hosts.ini', lines('[a]', 'port=22'), lines('[b]', 'port=22')],
    [
      'calendar events',
      'dates.ics',
      lines('BEGIN:VEVENT', 'UID:1', 'DURATION:PT1H', 'END:VEVENT'),
      lines('BEGIN:VEVENT', 'UID:2', 'DURATION:PT1H', 'END:VEVENT'),
    ],
  ];
  for (const [name, path, one, other] of wholes) {
    it(`keeps ${name} whole, although some of their lines are equal`, () => {
      assert.equal(added(path, one, other), other + one);
      assert.equal(added(path, one, one), one);
    });
  }

  it('has a heading that both added once, with the contents of both', () => {
    const [one, other] = [lines('## Tuesday', '- rain'), lines('## Tuesday', '- soup')];
    assert.equal(added('log.md', one, other), lines('## Tuesday', '- soup', '- rain'));
  });

  it('keeps what one adds to the last block there, although the other adds a new block', () => {
    const cases = [
      ['log.md', lines('- soup'), lines('', '## Tuesday', '- rain')],
      ['guests.md', lines('  - comes late'), lines('- Ann', '  - invited')],
      ['a.py', lines('    log(x)'), lines('', 'def g(x):', '    return x')],
    ] as const;
    for (const [path, part, block] of cases) {
      assert.equal(added(path, part, block), part + block);
      assert.equal(added(path, block, part), part + block);
    }
  });

  it('has a list item, an import or a pattern that both added once', () => {
    const cases = [
      ['list.md', '- eggs', '- milk', '- tea'],
      ['a.ts', "import 'a';", "import 'b';", "import 'c';"],
      ['.gitignore', 'dist', '*.log', '.cache'],
    ] as const;
    for (const [path, a, b, c] of cases)
      assert.equal(added(path, lines(a, b), lines(b, c)), lines(b, c, a));
  });

  it('tells of two functions with one name', () => {
    const [one, other] = [1, 2].map((n) => lines('function f() {', `  return ${n};`, '}'));
    assert.equal(added('a.js', one!, other!), `[${other}|${one}]`);
  });
});
