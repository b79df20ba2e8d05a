import assert from 'node:assert/strict';
import { confirmUpload } from '../../src/app/copies/ssh/installOnHost.js';
import { asTyped, shell, wn } from '../../src/core/hints/commandLine.js';
import { say, type UserText } from '../../src/core/phrase.js';
import { messageLine, type Prompter } from '../../src/app/workspace/context.js';
import { WN_MISSING_REASON } from '../../src/node/ssh/remoteCommand.js';
import { styleFor, tableLines, TextOutput } from '../../src/cli/output.js';
import { printFailure } from '../../src/cli/present.js';
import { WnError } from '../../src/core/errors.js';
import { relativeTimeText } from '../../src/core/text/localTime.js';
import { wrapMessage } from '../../src/core/hints/wrapMessage.js';
import { assertPlainScreen } from '../scenarios/runner/plainScreen.js';
import { memoryContext, memorySink } from './memory.js';
import { truncate, visibleWidth } from '../../src/core/text/width.js';

describe('text for a terminal', () => {
  const wrapped = (text: UserText): string[] =>
    messageLine({ ...memorySink(), isTty: true, columns: 30 }, text)
      .trimEnd()
      .split('\n');

  it('breaks at words, and moves a command to the next line whole', () => {
    const command = wn('commit', { m: "Ann's; b" }, [asTyped('a')]);
    assert.deepEqual(wrapped(say`it isn't here, so run ${command} and then sync`), [
      "it isn't here, so run",
      "  wn commit -m 'Ann'\\''s; b' a",
      '  and then sync',
    ]);
  });

  it('counts columns, not characters', () => {
    const nfd = ['é', 'が', '한글'].map((text) => text.normalize('NFD'));
    const texts = ['日本語', 'ｶﾅ', '🙂', 'a\u200bb', '\u001b[1m’…\u001b[22m', ...nfd];
    assert.deepEqual(texts.map(visibleWidth), [6, 2, 2, 2, 2, 1, 2, 4]);
    assert.deepEqual(
      tableLines([
        ['日本語.md', 'a'],
        ['note.md', 'b'],
      ]),
      ['日本語.md  a', 'note.md    b'],
    );
    assert.deepEqual(
      [4, 5, 6].map((width) => truncate('日本語', width)),
      ['日…', '日本…', '日本語'],
    );
    assert.equal(wrapMessage('日本語のメモ 日本語のメモ', 20), '日本語のメモ\n  日本語のメモ');
  });

  it('breaks no command of a stored text', () => {
    const command = "wn commit -m 'Ann'\\''s; moved, again' plans notes";
    assert.deepEqual(wrapped(`run: ${command}; then sync`), [
      'run:',
      `  ${command};`,
      '  then sync',
    ]);
  });

  it('quotes line breaks and a leading equals sign for the shell', () => {
    assert.deepEqual(wrapped(wn('commit', { m: "a's\n\\n" }, [asTyped('=b')])), [
      String.raw`wn commit -m $'a\047s\n\\n' '=b'`,
    ]);
  });

  it('keeps a command that is wider than the window, but not a sentence about wn', () => {
    const nested = 'ssh host sh -s $(cat a/key.pub) < a/install.sh';
    assert.deepEqual(wrapped(say`add it: ${shell`${nested}`}`), ['add it:', `  ${nested}`]);
    assert.deepEqual(wrapped('there is no wn repository in this folder')[1], '  this folder');
    assert.deepEqual(wrapped('wn has no branches that anybody could check out'), [
      'wn has no branches that',
      '  anybody could check out',
    ]);
  });

  it('counts no colour codes, and leaves a window of unknown width alone', () => {
    const red = `\u001b[31m${'a'.repeat(20)}\u001b[39m and more`;
    assert.equal(wrapMessage(red, 30), red);
    assert.equal(wrapMessage('a b '.repeat(40), 0), 'a b '.repeat(40));
  });

  it('wraps an error only for a terminal', async () => {
    const failure = new WnError('usage', 'word '.repeat(20).trim());
    for (const isTty of [true, false]) {
      const context = memoryContext({ stderr: memorySink({ isTty }) });
      await printFailure(context, failure);
      assert.equal(context.stderr.text.trimEnd().split('\n').length, isTty ? 2 : 1);
    }
  });

  it('gives a long next step a line of its own', () => {
    const stdout = memorySink({ isTty: true, columns: 30 });
    const out = new TextOutput(styleFor(memoryContext({ stdout })));
    out.nextStep('To send', 'wn sync');
    out.nextStep('To come back', 'wn join TICKET --name ann');
    assert.equal(out.content(), 'To send:  wn sync\nTo come back:\n  wn join TICKET --name ann\n');
  });

  it('asks in one line whether to install wn on a host', async () => {
    let asked = '';
    const confirm: Prompter['confirm'] = async (_context, { text }) => (asked = text) !== '';
    const context = memoryContext({
      interactive: true,
      prompter: { ...memoryContext().prompter, confirm },
    });
    const why = new WnError('unreachable', 'no wn', { details: { reason: WN_MISSING_REASON } });
    await confirmUpload(context, 'server', why);
    assert.equal(asked, 'server has no wn. Install it there, in ~/.wn-program');
  });

  it('tells times by their distance', () => {
    const minutes = [-0.5, -2, -60, -1439, -1440, 0.5, 59.9, 7 * 1440 - 1];
    assert.equal(
      minutes.map((count) => relativeTimeText(count * 60_000, 0)).join(', '),
      'just now, 2 min ago, 1 hour ago, 23 hours ago, 1 day ago, within a minute, in 1 hour, in 7 days',
    );
  });

  it('is checked in each recorded screen', () => {
    assertPlainScreen('wn request', 'Ask ann to run:  wn cap grant [SECRET1]');
    assertPlainScreen('wn id --verbose', 'ann [KEY1]');
    assert.throws(() => assertPlainScreen('wn id', 'ann [KEY1]'), /key or a cursor/);
    assert.throws(() => assertPlainScreen('wn log', 'word '.repeat(17)), /too wide/);
  });
});
