/** Contents too long for a strong request, or not mergeable: no accepted one is lost unseen. */
import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { CommitCarrier } from '../../src/app/group/commitCarrier.js';
import { WnError } from '../../src/core/errors.js';
import { doingAfter } from './doingafter.js';
import { Machine, workspaceOfOne, type Answer } from './machine.js';

const LINES = Array.from({ length: 12_000 }, (_, at) => `line ${at} of a long file`);

function textWith(edits: Readonly<Record<number, string>>): string {
  return LINES.map((line, at) => `${edits[at] ?? line}\n`).join('');
}

describe('long texts that the group decides over', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'long.txt': textWith({}), 'a.lock': '[1]\n' }));
    lap = new Machine(desk.root, 'lap');
    await lap.ok('clone', desk.folder, lap.folder, '--as', 'lap', '--act', 'write,strong');
    await lap.ok('commit');
  });
  afterEach(() => dispose());

  function refused({ exit, failure }: Answer, why: RegExp): void {
    assert.deepEqual([exit, failure?.code], [14, 'conflict']);
    assert.match(`${failure?.message}\n${failure?.hint}`, why);
  }

  it('the content follows its entry at once', async () => {
    lap.write('long.txt', textWith({ 5: 'lap' }));
    await lap.ok('commit', '--strong');
    assert.equal(desk.read('long.txt'), textWith({ 5: 'lap' }));
  });

  it('what somebody else wrote is not replaced while it is not here; then edits merge with it', async () => {
    await lap.ok('sync');
    lap.write('long.txt', textWith({ 5: 'lap' }));
    const cut = mock.method(CommitCarrier.prototype, 'send', () =>
      Promise.reject(new WnError('unreachable', 'the connection broke after the decision')),
    );
    await lap.ok('commit', '--strong').finally(() => cut.mock.restore());
    desk.write('long.txt', textWith({ 9_000: 'desk' }));
    for (let times = 0; times < 2; times++) {
      refused(await desk.run('commit', '--strong'), /^long\.txt: .* isn’t here yet\n.*wn sync/);
    }
    const { incomplete } = await desk.ok('status');
    assert.deepEqual(incomplete, ['long.txt']);
    assert.match(await desk.text('status'), /long\.txt: .* not here yet; run wn sync/);
    assert.match(
      (await desk.run('status', '--check')).failure?.message ?? '',
      /long\.txt: its newest content is not here/,
    );
    await lap.ok('sync');
    assert.deepEqual((await desk.ok('status')).incomplete, []);
    const both = textWith({ 5: 'lap', 9_000: 'desk' });
    assert.equal(desk.read('long.txt'), both);
    await desk.ok('commit', '--strong');
    // Once more, from one long strong text to the next.
    lap.write('long.txt', textWith({ 5: 'lap', 7: 'lap' }));
    refused(await lap.run('commit', '--strong'), /somebody changed it meanwhile/);
    await lap.ok('sync');
    const all = textWith({ 5: 'lap', 7: 'lap', 9_000: 'desk' });
    assert.equal(lap.read('long.txt'), all);
    await lap.ok('commit', '--strong');
    await lap.ok('sync');
    assert.equal(desk.read('long.txt'), all);
  });

  it('where nothing merges the user chooses', async () => {
    for (const takesTheirs of [true, false]) {
      const [theirs, mine] = [`["lap", ${takesTheirs}]\n`, `["desk", ${takesTheirs}]\n`];
      desk.write('a.lock', mine);
      lap.write('a.lock', theirs);
      await lap.ok('commit', '--strong');
      refused(
        await desk.run('commit', '--strong'),
        /^a\.lock: .*another write first.*\n.*--resolve mine/,
      );
      assert.equal(desk.read('a.lock'), mine);
      if (takesTheirs) desk.remove('a.lock');
      await desk.ok('commit', ...(takesTheirs ? [] : ['--strong', '--force']));
      assert.equal(desk.read('a.lock'), takesTheirs ? theirs : mine);
      await lap.ok('sync');
      for (const machine of [desk, lap]) {
        assert.equal(machine.read('a.lock'), takesTheirs ? theirs : mine);
      }
    }
  });

  it('what is saved while the group decides goes on from what was sent', async () => {
    for (const [path, sent, saved] of [
      ['long.txt', textWith({ 5: 'sent' }), textWith({ 5: 'sent', 6: 'saved' })],
      ['a.lock', '[2]\n', '[2, 3]\n'],
      ['new.lock', '[2]\n', '[2, 3]\n'],
    ] as const) {
      desk.write(path, sent);
      await doingAfter(
        'plan',
        () => desk.write(path, saved),
        () => desk.ok('commit', '--strong'),
      );
      assert.equal(desk.read(path), saved);
      await desk.ok('commit', '--strong');
      await lap.ok('sync');
      assert.equal(lap.read(path), saved);
    }
  });
});
