/** Settings don't merge into a rule that nobody wrote. */
import assert from 'node:assert/strict';
import { MERGE_RULES } from '../../../src/core/model/op.js';
import { textIfLost } from '../../../src/crdt/merge/common/merged.js';
import { meeting, stateOf } from '../text/meeting.js';
import { mergeFile } from './inOrder.js';

type Edit = readonly [old: string, young: string];

const YAML = `# Firewall
rules:
  - name: ssh # first
    port: 22

  # The shop
  - name: web
    port: 443
    from: 10.0.0.0/8
    log: no
hosts:
  - alpha
  - beta
`;
const JSON_TEXT = '{\n  "name": "web",\n  "port": 443,\n  "from": "10.0.0.0/8"\n}\n';
const TOML =
  'v = 1\n\n[a]\nb = 2\n\n[[rule]]\nname = "ssh"\n\n[[rule]]\nname = "web"\nport = 443\nfrom = "10.0.0.0/8"\n';
const PORT: Edit = ['443', '5432'];
const SOURCE: Edit = ['10.0.0.0/8', '0.0.0.0/0'];

const edited = (text: string, edits: readonly Edit[]): string =>
  edits.reduce((now, [old, young]) => now.replace(old, young), text);

const CONFLICTS: Record<string, [path: string, base: string, one?: Edit[], other?: Edit[]]> = {
  YAML: ['fw.yaml', YAML],
  JSON: ['fw.json', JSON_TEXT],
  TOML: ['fw.toml', TOML],
  'JSON under another name': ['.fwrc', JSON_TEXT],
  'JSON with comments': [
    'fw.jsonc',
    `// Firewall\n${JSON_TEXT.replace('"web",', '"web" /* a */, // b')}`,
  ],
  'one line': ['fw.json', '{"port":443,"from":"10.0.0.0/8"}'],
  'the first of two documents': ['fw.yaml', `---\n${YAML}---\nkind: other\n`],
  'the second of two documents': ['fw.yaml', `kind: other\n---\n${YAML}`],
  'lists of values': ['fw.yaml', 'ports: [80, 443]\nfrom: [10.0.0.0/8]\n'],
  'a change beside a removal': ['fw.yaml', YAML, [PORT], [['    from: 10.0.0.0/8\n', '']]],
  'a change beside a new name': ['fw.yaml', YAML, [PORT], [['from:', 'except:']]],
  'a change beside a disputed value': ['fw.yaml', YAML, [PORT], [['443', '8443'], SOURCE]],
};

const MERGES: Record<string, [path: string, base: string, one: Edit[], other: Edit[]]> = {
  'values with a line between them': ['fw.yaml', YAML, [PORT], [['log: no', 'log: yes']]],
  'a change beside an addition': ['fw.yaml', YAML, [PORT], [['    from', '    to: lan\n    from']]],
  'a change beside an addition that needs a comma': [
    'fw.json',
    JSON_TEXT,
    [PORT],
    [['/8"', '/8",\n  "to": "lan"']],
  ],
  'a change beside a comment': ['fw.yaml', YAML, [PORT], [['/8', '/8 # office']]],
  'a change beside an addition within a line': [
    'fw.yaml',
    'port: 443\nto: [a]\n',
    [PORT],
    [['[a]', '[a, b]']],
  ],
  'additions at one place, beside changes elsewhere': [
    'fw.yaml',
    YAML,
    [PORT, ['beta\n', 'beta\n  - delta\n']],
    [
      ['22', '2222'],
      ['beta\n', 'beta\n  - chi\n'],
    ],
  ],
  'front matter': ['fw.md', '---\nport: 443\nfrom: 10.0.0.0/8\n---\n', [PORT], [SOURCE]],
  'a table': ['fw.csv', 'name,port,from\nweb,443,10.0.0.0/8\n', [PORT], [SOURCE]],
  'a notebook': [
    'fw.ipynb',
    '{"cells":[{"id":"a","source":"443"},{"id":"b","source":"10.0.0.0/8"}]}',
    [PORT],
    [SOURCE],
  ],
};

describe('changes of values on lines that touch', () => {
  for (const [name, [path, base, one = [PORT], other = [SOURCE]]] of Object.entries(CONFLICTS)) {
    it(`conflict in ${name}, and each choice gives one author's version`, () => {
      const sides = [edited(base, one), edited(base, other)];
      for (const [earlier, later] of [sides, sides.toReversed()]) {
        const merged = mergeFile(path, base, earlier, later);
        assert.deepEqual(
          [merged.clashes.length, merged.text, textIfLost(merged)],
          [1, later, earlier],
        );
      }
    });
  }

  for (const [name, [path, base, one, other]] of Object.entries(MERGES)) {
    it(`leave alone ${name}`, () => {
      assert.deepEqual(mergeFile(path, base, edited(base, one), edited(base, other)), {
        text: edited(base, [...one, ...other]),
        clashes: [],
      });
    });
  }

  it('merge if one side has made both changes', () => {
    const both = edited(YAML, [PORT, SOURCE]);
    assert.deepEqual(mergeFile('fw.yaml', YAML, edited(YAML, [PORT]), both), {
      text: both,
      clashes: [],
    });
  });

  it('merge if the other side has only indented the lines', () => {
    const wide = (text: string): string => text.replaceAll('  ', '    ');
    const { text, clashes } = mergeFile(
      'fw.json',
      JSON_TEXT,
      wide(JSON_TEXT),
      edited(JSON_TEXT, [PORT]),
    );
    assert.deepEqual([text, clashes], [wide(edited(JSON_TEXT, [PORT])), []]);
  });

  it('conflict in a history only if both edits have the mark', () => {
    const texts = [YAML, edited(YAML, [PORT]), edited(YAML, [SOURCE])];
    const [shown, ...clashes] = stateOf(meeting('fw.yaml', texts)[0]);
    assert.deepEqual([shown, clashes.length], [texts[2], 1]);
    assert.deepEqual(stateOf(meeting('fw.yaml', texts, [MERGE_RULES.answers])[0]), [
      edited(YAML, [PORT, SOURCE]),
    ]);
  });
});
