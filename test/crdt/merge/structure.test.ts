/** Examples of merges that keep a text's structure: parents of additions, and cells of tables. */
import assert from 'node:assert/strict';
import { MERGE_RULES } from '../../../src/core/model/op.js';
import { assertMeasured, IS_ALONE } from '../../support/measured.js';
import { lines } from './cases.js';
import { mergeByUnits, mergeFile } from './inOrder.js';

/** Merges, and shows each clash in the text as `[shown|other]`. */
function merged(path: string, base: string, earlier: string, later: string): string {
  const { text, clashes } = mergeByUnits(path, base, earlier, later);
  return clashes.reduceRight(
    (shown, { range: [start, end], lost }) =>
      `${shown.slice(0, start)}[${shown.slice(start, end)}|${lost}]${shown.slice(end)}`,
    text,
  );
}

/** The name, the file, the base, the two sides and the result. A `/` stands for a line end. */
type Example = readonly [string, string, string, string, string, string];

function mergesInBothOrders(examples: readonly Example[]): void {
  for (const [name, path, ...texts] of examples) {
    it(name, () => {
      const [base, one, other, wanted] = texts.map((text) => text.replaceAll('/', '\n'));
      assert.equal(merged(path, base!, one!, other!), wanted);
      assert.equal(merged(path, base!, other!, one!), wanted);
    });
  }
}

describe('an addition', () => {
  // prettier-ignore
  mergesInBothOrders([
    ['follows its item in a sorted list', 'n.md',
      '- Wanda/- Hugo/- Bo/', '- Bo/- Hugo/- Wanda/', '- Wanda/  - no nuts/- Hugo/- Bo/',
      '- Bo/- Hugo/- Wanda/  - no nuts/'],
    ['follows an item that was moved, ticked and numbered again', 'n.md',
      '1. [ ] tea/2. [ ] rice/3. [ ] jam', '1. [ ] rice/2. [ ] jam/3. [x] tea', '1. [ ] tea/   green/2. [ ] rice/3. [ ] jam',
      '1. [ ] rice/2. [ ] jam/3. [x] tea/   green'],
    ['follows an item that was indented', 'n.md',
      '- a/- b/- c/', '- b/- c/\t- a/', '- a/\t- new/- b/- c/',
      '- b/- c/\t- a/\t\t- new/'],
    ['follows its section, below front matter', 'n.md',
      '---/a: 1/---/# A//One.//# B//Two.//# C//Three./', '---/a: 1/---/# B//Two.//# C//Three.//# A//One./', '---/a: 1/---/# A//One.//New.//# B//Two.//# C//Three./',
      '---/a: 1/---/# B//Two.//# C//Three.//# A//One.//New./'],
    ['does not go to a new section elsewhere that has the same lines', 'n.org',
      '* Old/- x/* B/- y/* C/- z/', '* B/- y/* C/- z/* Quite new/- x/', '* Old/- x/- new/* B/- y/* C/- z/',
      '[* Old/- new/|]* B/- y/* C/- z/* Quite new/- x/'],
    ['follows the line that introduces its list', 'n.txt',
      'Fruit:/- fig//Drinks:/- tea/- milk/', 'Drinks:/- tea/- milk//Fruit:/- fig/', 'Fruit:/- fig/- plum//Drinks:/- tea/- milk/',
      'Drinks:/- tea/- milk//Fruit:/- fig/- plum/'],
    ['follows its section of an INI file', 'a.ini',
      '[a]/x=1/[b]/x=2/y=3/', '[b]/x=2/y=3/[a]/x=1/', '[a]/x=1/y=4/[b]/x=2/y=3/',
      '[b]/x=2/y=3/[a]/x=1/y=4/'],
    ['follows its table', 'n.md',
      '|a|b|/|-|-|/|1|2|//One.//Two.//Three./', 'One.//Two.//Three.//|a|b|/|-|-|/|1|2|/', '|a|b|/|-|-|/|1|2|/|3|4|//One.//Two.//Three./',
      'One.//Two.//Three.//|a|b|/|-|-|/|1|2|/|3|4|/'],
    ['stays with an item whose spelling was corrected', 'n.md',
      '- Wandda/- Hugo/', '- Wanda/- Hugo/', '- Wandda/  - no nuts/- Hugo/',
      '- Wanda/  - no nuts/- Hugo/'],
    ['keeps its deleted item, as a conflict', 'n.md',
      '- Hugo/- Wanda/  - old/- Bo/', '- Hugo/- Bo/', '- Hugo/- Wanda/  - old/  - no nuts/- Bo/',
      '- Hugo/[- Wanda/  - no nuts/|]- Bo/'],
    ['does not go to an item that replaced its own', 'n.md',
      '- Wanda/- Bo/', '- Wanda/  - no nuts/- Bo/', '- Selim/- Bo/',
      '- Selim/[- Wanda/  - no nuts/|]- Bo/'],
    ['keeps its deleted heading, as a conflict', 'n.md',
      '# A//One.//# B//Two./', '# A//One./', '# A//One.//# B//Two.//New./',
      '# A//One./[/# B//New./|]'],
  ]);

  it('stays between its old neighbours under the rules of stored history', () => {
    const [base, sorted, added] = [
      '- Wanda\n- Hugo\n- Petra\n',
      '- Hugo\n- Petra\n- Wanda\n',
      '- Wanda\n  - no nuts\n- Hugo\n- Petra\n',
    ];
    const { text } = mergeFile('n.md', base, sorted, added, MERGE_RULES.units);
    assert.equal(text, lines('  - no nuts', '- Hugo', '- Petra', '- Wanda'));
  });
});

describe('a table', () => {
  // prettier-ignore
  mergesInBothOrders([
    ['fits a new row to a new column', 't.csv',
      'name,qty/tea,2/', 'name,unit,qty/tea,box,2/', 'name,qty/tea,2/jam,3',
      'name,unit,qty/tea,box,2/jam,,3'],
    ['keeps a new row at the end of sorted rows, above the totals', 't.csv',
      '"name", "qty"/tea, 2/jam, 1/rice, 4/Total,/', '"name", "unit", "qty"/jam, g, 1/rice, g, 4/tea, g, 2/Total,,/', '"name", "qty"/tea, 2/jam, 1/rice, 4/fig, 3/Total,/',
      '"name", "unit", "qty"/jam, g, 1/rice, g, 4/tea, g, 2/fig, "", 3/Total,,/'],
    ['merges two cells of one row', 't.tsv',
      'name\tqty\tprice/tea\t2\t3/', 'name\tqty\tprice/tea\t5\t3/', 'name\tqty\tprice/tea\t2\t4/',
      'name\tqty\tprice/tea\t5\t4/'],
    ['follows renamed and swapped columns', 't.csv',
      'name,qty,price/tea,2,3/', 'name,cost,qty/tea,3,2/', 'name,qty,price/tea,2,3/jam,4,5/',
      'name,cost,qty/tea,3,2/jam,5,4/'],
    ['takes another delimiter and other quotes for formatting', 't.csv',
      'name,note/tea,"a, b"/', '"name";"note"/"tea";"a, b"/', 'name,note/tea,"two/lines"/jam,x;y/',
      '"name";"note"/"tea";"two/lines"/jam;"x;y"/'],
    ['has its headings below a title', 't.csv',
      'sep=;/Stock;/;/name;qty/tea;2,5/', 'sep=;/Stock;;/;;/name;unit;qty/tea;kg;2,5/', 'sep=;/Stock;/;/name;qty/tea;2,5/jam;1,5/',
      'sep=;/Stock;;/;;/name;unit;qty/tea;kg;2,5/jam;;1,5/'],
    ['has its columns known by their values if it lacks headings', 't.csv',
      'tea,2,3/rice,3,2/', 'rice,kg,3,2/tea,box,2,3/', 'tea,2,3/rice,3,2/jam,7,8/',
      'rice,kg,3,2/tea,box,2,3/jam,,7,8/'],
    ['follows rows that were numbered again', 't.csv',
      'no,name,qty/1,tea,2/2,rice,2/', 'no,name,qty/1,jam,2/2,tea,2/3,rice,2/', 'no,name,qty/1,tea,9/2,rice,2/',
      'no,name,qty/1,jam,2/2,tea,9/3,rice,2/'],
    ['gives mixed line ends to a new row', 't.csv',
      'a,b/1,"x/y"/', 'a,b\r/1,"x/y"\r/', 'a,b/1,"x/y"/2,z/',
      'a,b\r/1,"x/y"\r/2,z\r/'],
    ['pads a new row as the other side padded the table', 'n.md',
      'Stock://|name|qty|/|-|-|/|tea|2|/', 'Stock://| name | unit | qty |/| ---- | ---- | --: |/| tea  | box  |   2 |/', 'Stock://|name|qty|/|-|-|/|tea|2|/|a\\|b|3|/',
      'Stock://| name | unit | qty |/| ---- | ---- | --: |/| tea  | box  |   2 |/| a\\|b |      | 3   |/'],
    ['merges in a quote and without outer pipes', 'n.md',
      '> a | b/> --|--/> 1 | 2/', '> n | a | b/> --|--|--/> 0 | 1 | 2/', '> a | b/> --|--/> 1 | 2/> 3 | 4/',
      '> n | a | b/> --|--|--/> 0 | 1 | 2/> | |3 | 4/'],
    ['follows a row into another table', 'n.md',
      '|a|b|/|-|-|/|first|1|/|second|2|//|a|b|/|-|-|/|third|3|/', '|a|b|/|-|-|/|second|2|//|a|b|/|-|-|/|third|3|/|first|1|/', '|a|b|/|-|-|/|first|9|/|second|2|//|a|b|/|-|-|/|third|3|/',
      '|a|b|/|-|-|/|second|2|//|a|b|/|-|-|/|third|3|/|first|9|/'],
  ]);

  it('lists the row of a cell that both changed, with the other changes in both versions', () => {
    const table = (row: string) => lines('Text.', '', '|a|b|c|', '|-|-|-|', row, '|z|0|0|');
    assert.equal(
      merged('n.md', table('|x|1|1|'), table('|x|2|2|'), table('|x|3|1|')),
      table('[|x|3|2|\n||x|2|2|\n]').replace(']\n', ']'),
    );
  });

  it('lists a deleted row that the other side edited', () => {
    assert.equal(
      merged('t.csv', 'a,b\nx,1\ny,2\n', 'a,b\nx,5\ny,2\n', 'a,b\ny,2\n'),
      'a,b\n[|x,5\n]y,2\n',
    );
  });

  it('lists a deleted column in which the other side wrote', () => {
    const [base, cut, grown] = ['a,b,c\nx,1,2\n', 'a,c\nx,2\n', 'a,b,c\nx,1,2\ny,3,4\n'];
    assert.equal(merged('t.csv', base, grown, cut), `[a,c\nx,2\ny,4\n|${grown}]`);
  });

  it('merges many rows that one side sorted and widened', () => {
    const length = IS_ALONE ? 50_000 : 5_000;
    const names = Array.from({ length }, (_, at) => `n${(at * 7_919) % length}`);
    const table = (head: string, rows: readonly string[]) => `${head}\n${rows.join('\n')}\n`;
    const base = table(
      'name,qty',
      names.map((name) => `${name},1`),
    );
    const sorted = table(
      'name,unit,qty',
      names.toSorted().map((name) => `${name},kg,1`),
    );
    const start = performance.now();
    const result = mergeFile('t.csv', base, sorted, `${base.replaceAll(',1\n', ',2\n')}new,3\n`);
    assertMeasured(performance.now() - start < 5_000, 'the merge takes under 5 s');
    assert.deepEqual(result.clashes, []);
    assert.ok(result.text === `${sorted.replaceAll(',1\n', ',2\n')}new,,3\n`);
  });
});
