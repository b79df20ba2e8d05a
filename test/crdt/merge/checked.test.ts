/** Examples of merges that a guess would get wrong, and of results that the check must refuse. */
import assert from 'node:assert/strict';
import { checkMerge } from '../../../src/crdt/merge/check/checkMerge.js';
import { LineComparison } from '../../../src/crdt/merge/outline/comparison.js';
import { assertMeasured } from '../../support/measured.js';
import { mergeByUnits, mergeFile, type TextMerge } from './inOrder.js';

/** A `¶` stands for a line end, and `«shown¦other»` for a conflict. */
type Example = readonly [
  name: string,
  path: string,
  base: string,
  earlier: string,
  later: string,
  result: string,
];

function merged(
  path: string,
  base: string,
  earlier: string,
  later: string,
  merge: TextMerge = mergeFile,
): string {
  const { text, clashes } = merge(path, base, earlier, later);
  return clashes.reduceRight(
    (shown, { range: [start, end], lost }) =>
      `${shown.slice(0, start)}«${shown.slice(start, end)}¦${lost}»${shown.slice(end)}`,
    text,
  );
}

function merges(examples: readonly Example[], merge?: TextMerge): void {
  for (const [name, path, ...texts] of examples) {
    it(name, () => {
      const [base, earlier, later, wanted] = texts.map((text) => text.replaceAll('¶', '\n'));
      assert.equal(merged(path, base!, earlier!, later!, merge), wanted);
    });
  }
}

describe('a record in the place of a deleted one', () => {
  // prettier-ignore
  const files = [
    ['named.csv', 'what,sum,paid¶rent 03,500,no¶gas,30,no¶'],
    ['bare.csv', 'rent 03,500,no¶gas,30,no¶'],
    ['dated.csv', 'date,what,sum,paid¶2026-03-01,rent,500,no¶2026-03-01,gas,30,no¶'],
    ['twice.csv', 'what,month,sum,paid¶rent,M03,500,no¶rent,M02,510,yes¶gas,M02,30,no¶'],
    ['ids.csv', 'id,what,sum,paid¶02,gas,30,yes¶03,rent,500,no¶'],
    ['a.md', '| paid | what | sum |¶|-|-|-|¶| no | rent 03 | 500 |¶| yes | gas | 6 |¶'],
    ['a.json', '[{"sum": 500, "what": "rent 03", "paid": "no"}]¶'],
    ['a.yaml', '- to: Bob¶  title: rent 03¶  sum: 500¶  paid: no¶- to: Al¶  title: gas¶'],
    ['a.toml', '[[bill]]¶what = "rent 03"¶sum = 500¶paid = "no"¶'],
  ] as const;
  for (const [path, text] of files) {
    it(`gets no edit of the old one in ${path}`, () => {
      const base = text.replaceAll('¶', '\n');
      const [paid, replaced] = [base.replace('no', 'yes'), base.replace('03', '04')];
      const { text: shown, clashes } = mergeFile(path, base, paid, replaced);
      assert.equal(shown, replaced);
      assert.match(clashes[0]!.lost, /yes/);
      assert.equal(mergeFile(path, base, replaced, paid).clashes.length, 1);
      // The cells of a row merge, unlike the values of settings on lines that touch.
      if (/\.(?:csv|md)$/.test(path))
        assert.equal(merged(path, base, paid, base.replace('500', '7')), paid.replace('500', '7'));
    });
  }

  // prettier-ignore
  merges([
    ['is an edit if it has the same id', 'a.csv',
      'id,name,age¶1,Al,3¶2,Bo,4¶', 'id,name,age¶1,Cy,3¶2,Bo,4¶', 'id,name,age¶1,Al,5¶2,Bo,4¶',
      'id,name,age¶1,Cy,5¶2,Bo,4¶'],
    ['is an edit if its name is unique, though others repeat', 'a.csv',
      'who,in,n¶Al,Rome,3¶Al,Pisa,3¶Bo,Oslo,4¶', 'who,in,n¶Al,Rome,3¶Al,Pisa,3¶Bo,Bern,4¶', 'who,in,n¶Al,Rome,3¶Al,Pisa,3¶Bo,Oslo,5¶',
      'who,in,n¶Al,Rome,3¶Al,Pisa,3¶Bo,Bern,5¶'],
    ['gets no cross in a todo.txt', 'todo.txt',
      'pay the rent for March¶', 'pay the rent for April¶', 'x pay the rent for March¶',
      '«x pay the rent for March¶¦pay the rent for April¶»'],
  ]);
});

describe('the steps of a script', () => {
  // prettier-ignore
  merges([
    ['conflict if two additions share some', 'ci.yaml',
      'script: [a]¶', 'script: [a, cd x, make]¶', 'script: [a, cd y, make]¶',
      'script: «[a, cd y, make]¦[a, cd x, make]»¶'],
  ]);
});

describe('an edit', () => {
  // prettier-ignore
  merges([
    ['stays out of a similar new task', 't.md',
      '- [ ] rent for March¶- [ ] bank¶', '- [ ] bank¶- [ ] rent for April¶', '- [x] rent for March¶- [ ] bank¶',
      '«- [x] rent for March¶¦»- [ ] bank¶- [ ] rent for April¶'],
    ['stays out of a task that replaced its own', 't.md',
      '- [ ] rent for March¶', '- [ ] rent for April¶', '- [x] rent for March¶',
      '«- [x] rent for March¶¦- [ ] rent for April¶»'],
    ['stays out of such a task in org', 't.org',
      '* NEXT pay the rent for March¶', '* NEXT pay the rent for April¶', '* DONE pay the rent for March¶',
      '«* DONE pay the rent for March¶¦* NEXT pay the rent for April¶»'],
    ['stays between its neighbours if only their heading is deleted', 'a.md',
      '# A¶## B¶- x¶- y¶', '# A¶- x¶- y¶', '# A¶## B¶- x¶- new¶- y¶',
      '# A¶- x¶- new¶- y¶'],
    ['follows swapped columns, although the row above it is unchanged', 'a.csv',
      'n,a,b¶x,1,1¶', 'n,b,a¶x,1,1¶', 'n,a,b¶x,1,1¶y,2,3¶',
      'n,b,a¶x,1,1¶y,3,2¶'],
    ['follows a corrected task', 't.md',
      '- [ ] pay the rnet¶', '- [ ] pay the rent today¶', '- [x] pay the rnet¶',
      '- [x] pay the rent today¶'],
    ['that deletes a section leaves an equal line of a new one', 't.md',
      '# Bakery¶- bill¶# Notes¶a¶b¶', '# Notes¶a¶b¶# Garage¶- bill¶', '# Notes¶a¶b¶',
      '# Notes¶a¶b¶# Garage¶- bill¶'],
    ['stays out of an equal line of a new section', 't.md',
      '# Bakery¶- [ ] bill¶# Notes¶a¶b¶', '# Notes¶a¶b¶# Garage¶- [ ] bill¶', '# Bakery¶- [x] bill¶# Notes¶a¶b¶',
      '«# Bakery¶- [x] bill¶¦»# Notes¶a¶b¶# Garage¶- [ ] bill¶'],
    ['follows an item below a new heading', 't.md',
      '# Open¶- tea¶- jam¶- fig¶', '# Open¶- jam¶- fig¶# Done¶- tea¶', '# Open¶- green tea¶- jam¶- fig¶',
      '# Open¶- jam¶- fig¶# Done¶- green tea¶'],
    ['stays out of a new address', 'a.txt',
      'Ann¶London¶¶Ben¶Leeds¶¶Cem¶York¶', 'Ben¶Leeds¶¶Cem¶York¶¶Dan¶London¶', 'Ann¶Paris¶¶Ben¶Leeds¶¶Cem¶York¶',
      '«Ann¶Paris¶¶¦»Ben¶Leeds¶¶Cem¶York¶¶Dan¶London¶'],
    ['that extends a deleted address brings it back', 'a.txt',
      'Ann¶London¶¶Ben¶Leeds¶', 'Ann¶London¶', 'Ann¶London¶¶Ben¶Leeds¶Tel 1¶',
      'Ann¶London¶«¶Ben¶Leeds¶Tel 1¶¦»'],
    ['that extends a deleted function brings it back', 'a.py',
      'def a():¶ x¶def b():¶ y¶', 'def a():¶ x¶', 'def a():¶ x¶def b():¶ y¶ z¶',
      'def a():¶ x¶«def b():¶ y¶ z¶¦»'],
    ['by which both move a sentence keeps it once', 'a.md',
      'One. Two.¶¶A.¶¶B.¶¶C.¶', 'One.¶¶A. Two.¶¶B.¶¶C.¶', 'One.¶¶A.¶¶B.¶¶C. Two.¶',
      'One.¶¶A. Two.¶¶B.¶¶C.¶'],
  ]);
});

describe('two values conflict', () => {
  // prettier-ignore
  merges([
    ['for a footnote', 't.md',
      'A.¶¶B.¶¶C.¶', 'A.[^1]¶¶B.¶¶C.¶¶[^1]: tea¶', 'A.¶¶B.[^1]¶¶C.¶¶[^1]: jam¶',
      'A.[^1]¶¶B.[^1]¶¶C.¶«¶[^1]: jam¶¦¶[^1]: tea¶»'],
    ['for a link, in different places', 't.md',
      'A.¶¶B.¶', 'A.¶¶[1]: tea¶¶B.¶', 'A.¶¶B.¶¶[1]: jam¶',
      'A.¶¶«¦[1]: tea¶¶»B.¶¶[1]: jam¶'],
    ['for a label', 't.tex',
      'A.¶B.¶C.¶', 'A.\\label{x}¶B.¶C.¶', 'A.¶B.¶C.\\label{x}¶',
      '«A.¶¦A.\\label{x}¶»B.¶C.\\label{x}¶'],
    ['for a variable', '.env',
      'A=1¶B=2¶', 'C=3¶A=1¶B=2¶', 'A=1¶B=2¶C=4¶',
      '«¦C=3¶»A=1¶B=2¶«C=4¶¦»'],
    ['for a key that another section has too', 'a.ini',
      '[a]¶x=1¶[b]¶', '[a]¶x=1¶[b]¶x=2¶', '[a]¶x=1¶[b]¶x=3¶',
      '[a]¶x=1¶[b]¶«x=3¶¦x=2¶»'],
    ['for a named element', 'a.xml',
      '<r>¶</r>¶', '<r>¶ <s name="a">1</s>¶</r>¶', '<r>¶ <s name="a">2</s>¶</r>¶',
      '<r>¶« <s name="a">2</s>¶¦ <s name="a">1</s>¶»</r>¶'],
    ['for a message', 'a.po',
      '#¶', '#¶¶msgid "a"¶msgstr "1"¶', '#¶¶msgid "a"¶msgstr "2"¶',
      '#¶«¶msgid "a"¶msgstr "2"¶¦¶msgid "a"¶msgstr "1"¶»'],
  ]);
});

describe('broken syntax is a conflict', () => {
  // prettier-ignore
  merges([
    ['a missing comma', 'a.bib',
      '@book{a,¶ y = 1¶}¶', '@book{a,¶ y = 1,¶ p = 2¶}¶', '@book{a,¶ y = 1,¶ n = 3¶}¶',
      '@book{a,¶« y = 1,¶ n = 3¶¦ y = 1,¶ p = 2¶»}¶'],
    ['two last rows', 'a.sql',
      'VALUES¶(1);¶', 'VALUES¶(1),¶(2);¶', 'VALUES¶(1),¶(3);¶',
      'VALUES¶«(1),¶(3);¶¦(1),¶(2);¶»'],
    ['two first fields', 'a.js',
      'x = {¶}¶', 'x = {¶ a: 1¶}¶', 'x = {¶ b: 1¶}¶',
      'x = {¶« b: 1¶¦ a: 1¶»}¶'],
    ['a stray brace', 'a.js',
      'if (a) {¶x()¶y()¶z()¶}¶', 'x()¶y()¶z()¶', 'if (a) {¶x()¶} else {¶y()¶z()¶}¶',
      '«if (a) {¶x()¶} else {¶y()¶z()¶}¶¦x()¶y()¶z()¶»'],
    ['crossed tags', 'a.html',
      '1¶2¶3¶4¶', '<a>¶1¶2¶</a>¶3¶4¶', '1¶<b>¶2¶3¶</b>¶4¶',
      '«1¶<b>¶2¶3¶</b>¶¦<a>¶1¶2¶</a>¶3¶»4¶'],
  ]);
});

describe('in data', () => {
  // prettier-ignore
  merges([
    ['JSON is known by its content', '.babelrc',
      '{"a":1}', '{"a":1,"b":2}', '{"a":1,"c":3}',
      '{"a":1,"c":3,"b":2}'],
    ['JSON merges within a note', 'a.md',
      '~~~json¶[¶1¶]¶~~~¶', '~~~json¶[¶1,¶2¶]¶~~~¶', '~~~json¶[¶1,¶3¶]¶~~~¶',
      '~~~json¶[¶1,¶3,¶2¶]¶~~~¶'],
    ['numbers merge by position', 'a.canvas',
      '[0,0,9]', '[9,0,0]', '[0,9,0]',
      '[9,9,0]'],
    ['a pair stays a pair', 'a.json',
      '[800,600]', '[1024,800]', '[640,480]',
      '«[640,480]¦[1024,800]»'],
    ['one flag with two values conflicts', 'a.json',
      '["run"]', '["run","-e","A"]', '["run","-e","B"]',
      '«["run","-e","B"]¦["run","-e","A"]»'],
    ['different flags keep their values', 'a.json',
      '["run"]', '["run","-a","1"]', '["run","-b","1"]',
      '["run","-b","1","-a","1"]'],
    ['two last lines of a cell conflict', 'a.json',
      '{"source":[]}', '{"source":["a"]}', '{"source":["b"]}',
      '{"source":«["b"]¦["a"]»}'],
    ['added lines keep their equal ones', 'a.json',
      '["z"]', '["a\\n","x\\n","z"]', '["b\\n","x\\n","z"]',
      '["b\\n","x\\n","a\\n","x\\n","z"]'],
    ['a cell with two new ids stays one', 'a.ipynb',
      '[{"id":"a","cell_type":"c","s":1}]', '[{"id":"b","cell_type":"c","s":2}]', '[{"id":"c","cell_type":"c","s":1}]',
      '[{"id":«"c"¦"b"»,"cell_type":"c","s":2}]'],
    ['two new records stay two', 'a.json',
      '[{"id":1,"t":"a"}]', '[{"id":2,"t":"b"}]', '[{"id":3,"t":"c"}]',
      '[{"id":3,"t":"c"},{"id":2,"t":"b"}]'],
  ]);
});

describe('two additions, merged by units,', () => {
  // prettier-ignore
  merges([
    ['have an equal key once', 'a.ini',
      '[a]¶x=1¶[b]¶', '[a]¶x=1¶[b]¶x=2¶y=1¶', '[a]¶x=1¶[b]¶x=2¶z=1¶',
      '[a]¶x=1¶[b]¶x=2¶z=1¶y=1¶'],
    ['have an equal item once', 'a.md',
      '# T¶', '# T¶¶- a¶- m¶', '# T¶¶- m¶- b¶',
      '# T¶¶- m¶- b¶- a¶'],
    ['keep an equal sentence each', 'a.md',
      'Log.¶', 'Log. Ann came. Paid.¶', 'Log. Ben came. Paid.¶',
      'Log. Ben came. Paid. Ann came. Paid.¶'],
    ['keep an equal row in each table', 'a.md',
      '# T¶', '# T¶¶|a|b|¶|-|-|¶|1|2|¶', '# T¶¶|c|d|¶|-|-|¶|1|2|¶',
      '# T¶¶|c|d|¶|-|-|¶|1|2|¶¶|a|b|¶|-|-|¶|1|2|¶'],
    ['keep an equal line without a last line end', 'a.md',
      'Log', 'Log¶Ann¶London', 'Log¶Ben¶London',
      'Log¶Ben¶London¶Ann¶London'],
    ['keep an equal second section each', 'a.md',
      '# T¶', '# T¶## Ann¶a¶## Notes¶- k¶', '# T¶## Ben¶b¶## Notes¶- k¶',
      '# T¶## Ben¶b¶## Notes¶- k¶## Ann¶a¶## Notes¶- k¶'],
    ['keep an equal statement each', 'a.js',
      'f() {¶}¶', 'f() {¶ a = 1;¶ n = n + 1;¶}¶', 'f() {¶ b = 1;¶ n = n + 1;¶}¶',
      'f() {¶ b = 1;¶ n = n + 1;¶ a = 1;¶ n = n + 1;¶}¶'],
    ['keep an equal step each', 'a.md',
      '1. a¶', '1. a¶2. salt¶3. stir¶', '1. a¶2. oil¶3. stir¶',
      '1. a¶2. oil¶3. stir¶2. salt¶3. stir¶'],
    ['keep items that differ in their sub-items', 'a.md',
      '- a¶', '- a¶- Ann¶  - x¶', '- a¶- Ann¶  - y¶',
      '- a¶- Ann¶  - y¶- Ann¶  - x¶'],
  ], mergeByUnits);
});

describe('the check after a merge', () => {
  const [base, ann, ben] = ['Guests\n', '\nAnn\nLondon\n', '\nBen\nLondon\n'];
  const comparison = new LineComparison('a.md', { base, earlier: base + ann, later: base + ben });
  const passes = (text: string): boolean =>
    checkMerge(comparison, { text, clashes: [] }).length === 0;

  it('accepts both entries', () => assert.ok(passes(base + ann + ben)));
  it('refuses the loss of a shared line', () => assert.ok(!passes(`${base + ann}\nBen\n`)));
  it('refuses the loss of an old line', () => assert.ok(!passes(ann + ben)));
  it('refuses a copy', () => assert.ok(!passes(base + ann + ben + ben)));
});

describe('a long text', () => {
  const ROWS: Readonly<Record<string, (name: string) => string>> = {
    'a.md': (name) => `- item ${name}\n  - open\n`,
    'a.csv': (name) => `${name},"two\nlines",open\n`,
    'a.json': (name) => `{"id": "${name}",\n"state": "open"},\n`,
  };
  for (const [path, row] of Object.entries(ROWS)) {
    it(`keeps the parts of ${path} that nobody touched`, () => {
      const print = (all: readonly string[]): string =>
        path === 'a.json' ? `[\n${all.join('')}0]\n` : all.join('');
      const rows = Array.from({ length: 2_600 }, (_, at) => row(`n${at}`));
      const moved = (all: readonly string[]): string[] =>
        all.toSpliced(100, 1).toSpliced(2_000, 0, all[100]!);
      const edited = rows.with(100, rows[100]!.replace('open', 'done'));
      assert.ok(
        merged(path, print(rows), print(moved(rows)), print(edited)) === print(moved(edited)),
      );
    });
  }

  it('takes two additions of 1,000 lines in under a second', () => {
    const [ann, ben] = ['Ann', 'Ben'].map((name) =>
      Array.from({ length: 1_000 }, (_, at) => `- ${name} read page ${at}\n`).join(''),
    );
    const start = process.cpuUsage();
    assert.equal(merged('a.md', '- a\n', `- a\n${ann}`, `- a\n${ben}`), `- a\n${ben}${ann}`);
    assertMeasured(process.cpuUsage(start).user < 1e6, 'the merge takes under 1 s of CPU');
  });
});
