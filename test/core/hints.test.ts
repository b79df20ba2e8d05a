/** How a command in a hint is printed. */
import assert from 'node:assert/strict';
import { posix } from 'node:path';
import { nextStepOf, receivedHint, withHint, WnError } from '../../src/core/errors.js';
import { asTyped, elsewhere, wn, workspacePath } from '../../src/core/hints/commandLine.js';
import { printText, printTextsIn, say } from '../../src/core/phrase.js';

const IN_DOCS = { pathFromHere: (path: string) => posix.relative('/docs', `/${path}`) };
const COUNT = workspacePath('docs/my count.md');

describe('a command in a hint', () => {
  it('quotes its words, and keeps them from being taken for flags', () => {
    const lines = [
      wn('commit', { strong: true }, [workspacePath('-a'), workspacePath("it's $HOME")]),
      wn('set', [asTyped('a.md'), 'n=1', '-x=2'], { strong: true, force: false }),
      wn('commit', { message: '-rf', expect: ['a#b=1', 'c=2'] }),
      wn('log', { '--': workspacePath('') }),
    ];
    assert.deepEqual(lines.map(String), [
      "wn commit --strong ./-a 'it'\\''s $HOME'",
      'wn set a.md n=1 --strong -- -x=2',
      "wn commit --message=-rf --expect 'a#b=1' --expect c=2",
      'wn log -- .',
    ]);
  });

  it('has paths from the current folder, and for other programs from the shell’s', () => {
    const text = say`chmod 600 ${COUNT} && ${wn('commit', [COUNT, workspacePath('b.md')])}`;
    assert.equal(
      printText(text, { ...IN_DOCS, directory: 'my desk/docs/' }),
      "chmod 600 'my desk/docs/my count.md' && wn -C 'my desk/docs/' commit 'my count.md' ../b.md",
    );
  });

  it('repeats the flags that mean the same for it', () => {
    const flags = { token: 7, expect: ['a#n=1'], ticket: 'env:T', as: 'build' };
    const printed = (text) => printText(text, { command: 'set', flags });
    const lines = [
      wn('set', [asTyped('a'), 'n=2'], { strong: true }),
      wn('set', [asTyped('a'), 'n=2'], { token: null, ticket: null }),
      wn('commit', { resume: true }),
      wn('tag', ['live'], { strong: true }),
      wn('join'),
    ];
    assert.deepEqual(lines.map(printed), [
      "wn set a n=2 --strong --token 7 --expect 'a#n=1' --ticket env:T --as build",
      'wn set a n=2',
      'wn commit --resume',
      'wn tag live --strong --token 7 --ticket env:T --as build',
      'wn join',
    ]);
  });

  it('never has a ticket’s secret', () => {
    const ticket = `wn-ticket-1.${'s'.repeat(80)}`;
    const text = say`${wn('show', ['a'])}; ${wn('join', [ticket])}`;
    assert.equal(
      printText(text, { command: 'set', flags: { ticket } }),
      'wn show a --ticket TICKET; wn join TICKET',
    );
  });

  it('gets nothing of this user’s if it runs elsewhere, or is stored', () => {
    const line = wn('commit', [COUNT]);
    const here = { ...IN_DOCS, directory: 'desk', command: 'sync', flags: { token: 7 } };
    assert.equal(printText(elsewhere(line), here), "wn commit 'docs/my count.md'");
    assert.equal(JSON.stringify([line]), `["wn commit 'docs/my count.md'"]`);
    assert.equal(printText(wn('sync', { C: 'other' }), here), 'wn -C other sync');
  });

  it('becomes a string anywhere in a result, which is otherwise not copied', () => {
    const plain = { items: [{ path: 'a' }], bytes: Uint8Array.of(1), none: null, count: NaN };
    assert.equal(printTextsIn(plain), plain);
    const result = printTextsIn({ plain, all: [{ why: wn('rm', [COUNT]) }] }, IN_DOCS);
    assert.deepEqual(result, { plain, all: [{ why: "wn rm 'my count.md'" }] });
  });

  it('stays a value in an error, apart from what is safe', () => {
    const options = { safe: 'nothing was changed', hint: wn('rm', [COUNT]) };
    const error = new WnError('exists', 'it is there', options);
    assert.equal(error.hint, "nothing was changed; wn rm 'docs/my count.md'");
    assert.equal(error.printedFor(IN_DOCS).hint, "nothing was changed; wn rm 'my count.md'");
    assert.equal(printText(nextStepOf(error)!, IN_DOCS), "wn rm 'my count.md'");
    const received = withHint(error, receivedHint(error.hint)!);
    assert.deepEqual([received.hint, nextStepOf(received)], [error.hint, printText(options.hint)]);
  });
});
