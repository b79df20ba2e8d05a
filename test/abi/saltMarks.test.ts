/** The marks in salts are stored data, and `format.md` lists them. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { markedSalt, SALT_MARKS, saltAfterMark } from '../../src/core/model/saltMarks.js';

const MARKS = Object.keys(SALT_MARKS);

describe('the marks in salts', () => {
  it('keep their bytes', () => {
    assert.deepEqual(Object.fromEntries(MARKS.map((mark) => [mark, markedSalt(mark).toHex()])), {
      ...{ change: '01', file: '02', settled: '03', entry: '04', move: '05' },
      ...{ dropped: '06', answered: '07', printed: '3e' },
      ...{ server: '7365727665', gitDate: '67697464', outputs: '6f757470', release: '72656c73' },
      ...{ forTag: '74616776', afterTag: '74616762' },
      checked: '636865636b6564',
      checkedErased: '636865636b656466696c6573',
      checkedKept: '636865636b65646b65657073',
      ...{ erase: '657261736569676e', keep: '6b6565707369676e' },
    });
  });

  it('can’t be taken for each other, whatever follows, except that each report is checked', () => {
    const mistaken = MARKS.flatMap((mark) =>
      MARKS.filter((other) => other !== mark && saltAfterMark(markedSalt(mark), other)).map(
        (other) => `${mark} is ${other}`,
      ),
    );
    assert.deepEqual(mistaken, ['checkedErased is checked', 'checkedKept is checked']);
  });

  it('are the rows of the table in format.md', () => {
    const page = readFileSync(new URL('../../docs/design/format.md', import.meta.url), 'utf8');
    const section = page.split('### Marks in salts')[1].split('\n#')[0];
    const rows = Array.from(section.matchAll(/^\| (?:(\d)|`(.+?)`) /gm), ([, byte, text]) =>
      byte ? String.fromCharCode(Number(byte)) : text,
    );
    assert.deepEqual(rows, Object.values(SALT_MARKS));
  });
});
