import assert from 'node:assert/strict';
import { bodyText } from '../../src/tree/text/readFile.js';
import {
  isOldBuffer,
  nearestCandidate,
  versionsInQuestion,
} from '../../src/tree/text/staleSaveEvidence.js';

const COUNT = 200;
const VERSIONS = Array.from({ length: COUNT }, (_, at) => at);
const textOf = (version: number): string =>
  Array.from({ length: version + 1 }, (_, at) => `Line ${at}.\n`).join('');

describe('tree/staleSave: the search for the version that an editor had', () => {
  it('finds each version, and reads none that is more than about twice as old', () => {
    for (const opened of VERSIONS) {
      let oldest = COUNT;
      const read = (version: number): string => {
        oldest = Math.min(oldest, version);
        return textOf(version);
      };
      const saved = `${textOf(opened)}Mine.\n`;
      const [first] = versionsInQuestion(VERSIONS, read, { current: textOf(COUNT), saved });
      assert.equal(first, opened);
      assert.ok(COUNT - oldest <= 2 * (COUNT - opened), `read ${oldest} for ${opened}`);
    }
  });
});

/** The three texts, with `|` for each line end. `+` in `current` stands for the opened text. */
type Case = readonly [what: string, opened: string, current: string, saved: string];

const QUEUE = 'pay the landlord|pay the grocer|pay the dentist|pay the baker|pay the school|';
const QUEUED = '+pay the railway company|';
const MATTER = '---|kind: menu|cook: Ann Smith|room: the large hall|guests: 40|season: winter|---|';
const CONFIG = 'host = example.org|port = 80|workers = 4|timeout = 30|';
const PARTY =
  '# Party|Day: Saturday the ninth|Place: the large hall|Food: soup and bread|Music: Ben|';
const withLine = (text, before, line) => text.replace(before, `${line}|${before}`);
const PARKING = withLine(PARTY, 'Food', 'Parking: behind the hall, by the bins');

const OLD_BUFFERS: readonly Case[] = [
  ['a word is changed', QUEUE, QUEUED, QUEUE.replace('grocer', 'butcher')],
  ['a line is added', QUEUE, QUEUED, `call Ann|${QUEUE}`],
  ['a setting is changed', CONFIG, '+log = /var/log/site.log|', CONFIG.replace('80', '8080')],
  [
    'both sides have added words to a line',
    '# Rotate the keys of all hosts|One|Two|',
    '# Rotate the keys of all hosts|One, by Ann on her laptop|Two|',
    '# Rotate the keys of all hosts|One|Two, by Ben|',
  ],
  ['a deleted line is still there', QUEUE, QUEUE.slice(17), `${QUEUE}call Ann|`],
  [
    'both sides have added the same label at the end of a list',
    PARTY,
    '+To do: borrow forty chairs from the school|',
    `${PARTY}To do: print a menu|`,
  ],
  [
    'both sides have added the same label at the top of a list',
    PARTY,
    withLine(PARTY, 'Day', 'Update: the school lends us forty chairs'),
    withLine(PARTY, 'Day', 'Update: menu is printed'),
  ],
  [
    'both sides have added the same label at different places',
    PARTY,
    PARKING,
    withLine(PARTY, 'Music', 'Parking: on Mill Road'),
  ],
  [
    'both sides have added different labels at one place',
    PARTY,
    PARKING,
    withLine(PARTY, 'Food', 'Dress: anything warm'),
  ],
  [
    'both sides have added a label that the list repeats',
    PARTY,
    withLine(PARTY, 'Food', 'Place: or the garden, if it stays dry'),
    withLine(PARTY, 'Food', 'Place: key is with Cy'),
  ],
  [
    'it has the entry that arrived, and a line that was deleted',
    PARTY,
    PARKING.replace('Music: Ben|', ''),
    withLine(PARTY, 'Food', 'Parking: on Mill Road'),
  ],
];

const MEANT: readonly Case[] = [
  ['emptied', QUEUE, QUEUED, ''],
  ['cut within a line', QUEUE, QUEUED, QUEUE.slice(0, -5)],
  ['consumed from the bottom', QUEUE, QUEUED, QUEUE.replace('pay the school|', '')],
  ['filtered', QUEUE, QUEUED, QUEUE.replace('pay the grocer|', '')],
  ['cut and continued', QUEUE, QUEUED, QUEUE.replace('pay the school', 'call Ann')],
  ['without the arrival, but with its blank line', QUEUE, '+|Contains no nuts.|', `${QUEUE}|`],
  ['filled again after it was empty', '', 'job one for the railway|', 'wash up|'],
  [
    'started again below its header',
    'date,amount,payee|',
    '+Monday,900,landlord|',
    'date,amount,payee|x,1,y|',
  ],
  ['a state in one line', 'build 41 ok|', '+deployed by the night shift|', 'build 42 ok|'],
  ['a state that returns', 'state=idle|runs=1|', 'state=running|runs=1|', 'state=idle|runs=2|'],
  [
    'JSON with new values',
    '{|"a": 1,|"b": 2|}|',
    '{|"note": "from Ann",|"a": 1,|"b": 2|}|',
    '{|"a": 3,|"b": 4|}|',
  ],
  [
    'generated again',
    CONFIG,
    '+log = /var/log/site.log|',
    CONFIG.replace('80', '81').replace('30', '60'),
  ],
  [
    'rewritten below its front matter',
    `${MATTER}Pea soup.|`,
    '+Contains no nuts.|',
    `${MATTER}Walnut cake.|`,
  ],
  [
    'saved with a field that arrived',
    MATTER + QUEUE,
    `${MATTER.replace('40', '50')}${QUEUE}pay the railway company|`,
    `${MATTER.replace('40', '50')}call Ann|${QUEUE}`,
  ],
];

function isRescued([, before, arrived, after]: Case, ageMs: number): boolean {
  const texts = [before, arrived.replace('+', before), after];
  const [opened = '', current = '', saved = ''] = texts.map((text) => text.replaceAll('|', '\n'));
  const bodyOf = (text: string): string => bodyText('a.md', text);
  const body = { opened: bodyOf(opened), current: bodyOf(current), saved: bodyOf(saved) };
  const age = { isRecent: ageMs < 300_000, isUnread: ageMs < 5_000 };
  const nearest = nearestCandidate([{ whole: { opened, current, saved }, body, ...age }]);
  return nearest !== undefined && isOldBuffer(nearest);
}

describe('tree/staleSave: a save that lacks what arrived', () => {
  const verdicts = (each: Case): readonly boolean[] =>
    [1_000, 60_000, 3_600_000].map((ageMs) => isRescued(each, ageMs));
  for (const each of OLD_BUFFERS)
    it(`is an old buffer if ${each[0]}`, () =>
      assert.deepEqual(verdicts(each), [true, true, true]));
  for (const each of MEANT)
    it(`stands if it is ${each[0]}`, () => assert.deepEqual(verdicts(each), [false, false, false]));

  it('stands if it rewrites an entry that arrived within a list, once there was time to read it', () => {
    const saved = withLine(PARTY, 'Food', 'Parking: use Mill Road, or walk');
    assert.deepEqual(verdicts(['', PARTY, PARKING, saved]), [true, false, false]);
  });
});
