import assert from 'node:assert/strict';
import { MERGE_RULES } from '../../../src/core/model/op.js';
import { textIfLost } from '../../../src/crdt/merge/common/merged.js';
import { mergeFile } from './inOrder.js';

/** A note with front matter, or without any if `matter` is null. */
function note(matter: string | null, body = 'One.\n\nTwo.\n\nThree.\n'): string {
  return matter === null ? body : `---\n${matter}---\n${body}`;
}

describe('crdt/merge: front matter in TOML', () => {
  const page = (matter: string, body = 'One.\n'): string => `+++\n${matter}+++\n${body}`;

  it('has a key once that both have added, and names the value that is lost', () => {
    const { text, clashes } = mergeFile(
      'page.md',
      page('title = "T"\n'),
      page('title = "T"\nauthor = "Ann"\n', 'One.\n\nTwo.\n'),
      page('author = "Ben"\ntitle = "T"\n'),
    );
    assert.equal(text, page('author = "Ben"\ntitle = "T"\n', 'One.\n\nTwo.\n'));
    assert.deepEqual(
      clashes.map(({ lost }) => lost.trim()),
      ['"Ann"'],
    );
  });
});

describe('crdt/merge: front matter', () => {
  const cases: readonly (readonly [
    what: string,
    base: string | null,
    earlier: string,
    later: string,
    merged: string,
  ])[] = [
    [
      'a list that both add has the items of both',
      'title: T\n',
      'title: T\ntags: [home, both]\n',
      'title: T\ntags: [garden, both]\n',
      'title: T\ntags: [garden, home, both]\n',
    ],
    [
      'so has one in brackets and one in lines',
      'title: T\n',
      'title: T\ntags: [home, "a, b"]\n',
      'title: T\ntags:\n  - garden\n',
      'title: T\ntags:\n  - garden\n  - home\n  - "a, b"\n',
    ],
    [
      'and the other way round',
      'title: T\n',
      'title: T\ntags:\n  - x: y, z\n  - garden\n'.replace('x: y', 'y'),
      'title: T\ntags: [home]\n',
      'title: T\ntags: [home, "y, z", garden]\n',
    ],
    [
      'one that a template left empty, too',
      'tags:\n',
      'tags: [a]\n',
      'tags: [b]\n',
      'tags: [b, a]\n',
    ],
    [
      'and one in a note that had no front matter',
      null,
      'tags: [a]\n',
      'tags: [b]\n',
      'tags: [b, a]\n',
    ],
    [
      'an item is added while an editor writes the list in lines',
      'tags: [a]\n',
      'tags: [a, b]\n',
      'tags:\n  - a\n  - c\n',
      'tags:\n  - a\n  - c\n  - b\n',
    ],
    [
      'values are fields, and clash there alone',
      'at: 12:30\nname: "T"\n',
      'at: 13:00\nname: A\n',
      "at: 14:00\nname: 'B'\n",
      "at: 14:00\nname: 'B'\n",
    ],
    [
      'one side keeps its spelling where the other changes something else',
      'tags: [a]\nx: 1\n',
      'tags:\n  - a\nx: 1\n',
      'tags: [a]\nx: 2 # two\n',
      'tags:\n  - a\nx: 2 # two\n',
    ],
  ];
  for (const [what, base, earlier, later, merged] of cases) {
    it(what, () => {
      assert.deepEqual(mergeFile('n.md', note(base), note(earlier), note(later)), {
        text: note(merged),
        clashes: [],
      });
    });
  }

  it('merges the text below by itself, and tells clashes where they stand', () => {
    const merged = mergeFile(
      'n.md',
      note('a: 1 # x\n'),
      note('a: 1 # y\n', 'One.\n\nTwo!\n\nThree.\n'),
      note('a: 1 # z\n', 'One?\n\nTwo?\n\nThree.\n'),
    );
    assert.equal(merged.text, note('a: 1 # z\n', 'One?\n\nTwo?\n\nThree.\n'));
    const clashes = merged.clashes.map(({ range, lost }) => [merged.text.slice(...range), lost]);
    assert.deepEqual(clashes, [
      ['# z', '# y'],
      ['Two?\n', 'Two!\n'],
    ]);
  });

  it('tells a clash of values in a file without fields', () => {
    const [was, one, other] = [1, 2, 3].map((value) => note(`a: ${value}\n`));
    const { text, clashes } = mergeFile('n.html', was!, one!, other!);
    assert.deepEqual([text, clashes.map(({ lost }) => lost)], [other, ['2']]);
  });

  for (const broken of ['a: "x\n', '- a\n', 'a: 1\na: 2\n', '{a: 1}\n']) {
    it(`leaves ${JSON.stringify(broken)} to the merge of texts`, () => {
      const merged = mergeFile('n.md', note('a: 1\n'), note(broken), note('a: 1\nb: 2\n'));
      assert.match(merged.text, /^---\n[^]*^---\nOne\.\n/m);
    });
  }
});

describe('crdt/merge: front matter that only some versions have', () => {
  const [KEYS, OTHER_KEYS] = ['owner: ann\ndue: friday\n', 'owner: ben\ndue: friday\n'];
  const [OLD, EDITED] = ['Call Cem about the rent\n', 'Call Cem about the rent today\nBuy milk\n'];

  /** The text and the text if each conflict were lost, with each side as the later one. */
  function merged(path: string, base: string, one: string, other: string): string[] {
    const results = [mergeFile(path, base, one, other), mergeFile(path, base, other, one)];
    return results.flatMap((result) => [result.text, textIfLost(result)]);
  }

  for (const path of ['n.md', 'n.txt']) {
    it(`is added to ${path} while its first paragraph is edited`, () => {
      const texts = merged(path, OLD, note(KEYS, OLD), EDITED);
      assert.deepEqual(new Set(texts), new Set([note(KEYS, EDITED)]));
    });

    it(`is removed from ${path} while its first paragraph is edited`, () => {
      const texts = merged(path, note(KEYS, OLD), OLD, note(KEYS, EDITED));
      assert.deepEqual(new Set(texts), new Set([EDITED]));
    });
  }

  it('merges by lines, apart from the text, if it is in all versions but doesn’t parse', () => {
    const broken = 'status: "half\nowner:\n  - ann\n';
    const [more, lines] = [`${broken}due: friday\n`, 'Call Cem\nBuy milk\nPay rent\n'];
    const [one, other] = [`Get up\n${lines}`, lines.replace('Cem', 'Cem today') + 'Rest\n'];
    const texts = merged('n.md', note(broken, lines), note(more, one), note(broken, other));
    assert.deepEqual(new Set(texts), new Set([note(more, `Get up\n${other}`)]));
  });

  it('is a conflict of its own if one side turns it into TOML, and the other changes it', () => {
    const toml = (body: string): string => `+++\nowner = "ann"\ndue = "friday"\n+++\n${body}`;
    const texts = merged('n.md', note(KEYS, OLD), toml(OLD), note(OTHER_KEYS, EDITED));
    assert.deepEqual(new Set(texts), new Set([toml(EDITED), note(OTHER_KEYS, EDITED)]));
  });

  it('is a conflict of its own if one side removes it, and the other changes it', () => {
    const [kept, changed] = [EDITED, note(OTHER_KEYS, EDITED)];
    assert.deepEqual(merged('n.md', note(KEYS, OLD), OLD, changed), [changed, kept, kept, changed]);
  });

  it('is a conflict of its own if both add one, and one of them doesn’t parse', () => {
    const broken = 'due: "half\n';
    const texts = merged('n.md', OLD, note(broken, OLD), note(KEYS, EDITED));
    assert.deepEqual(new Set(texts), new Set([note(KEYS, EDITED), note(broken, EDITED)]));
  });

  it('stays at the top if the other side adds a first line', () => {
    const texts = merged('n.md', OLD, note(KEYS, OLD), `First.\n\n${OLD}`);
    assert.deepEqual(new Set(texts), new Set([note(KEYS, `First.\n\n${OLD}`)]));
  });

  it('gets a line end if the other side has filled the empty note', () => {
    const texts = merged('n.md', '', `---\n${KEYS}---`, OLD);
    assert.deepEqual(new Set(texts), new Set([note(KEYS, OLD)]));
  });

  it('merges as before where a side has only put fences around lines, or has left one open', () => {
    const base = `${KEYS}\nText.\n`;
    for (const one of [note(KEYS, '\nText.\n'), `---\n${base}`]) {
      const texts = ['n.md', base, one, `${OTHER_KEYS}\nText.\n`] as const;
      assert.deepEqual(mergeFile(...texts), mergeFile(...texts, MERGE_RULES.fewest));
    }
  });
});
