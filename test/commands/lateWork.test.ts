/** Late work on the board, and from a folder below the workspace's top. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { Browser } from '../support/browser.js';
import { Machine, workspaceOfOne, type Json } from './machine.js';

const TASK = '---\nstatus: todo\n---\nBody.\n';

describe('late work under a claim', () => {
  let desk: Machine;
  let dispose = (): void => undefined;

  /** The laptop commits under its claim, which the desk then ends and takes over. */
  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'tasks/a.md': TASK }));
    const ticket = join(desk.root, 'ticket');
    await desk.ok('invite', '--act', 'write,strong', '--via', desk.folder, '--out', ticket);
    const lap = new Machine(desk.root, 'lap');
    await lap.ok('join', ticket, lap.folder);
    const { token } = await lap.ok('claim', 'tasks/a.md');
    lap.write('tasks/a.md', `${TASK}Late.\n`);
    await lap.ok('commit');
    await desk.ok('release', '--token', String(token));
    await desk.ok('claim', 'tasks/a.md');
    await lap.ok('sync');
  });
  afterEach(() => dispose());

  it('shows on the card, whose second button undoes it', async () => {
    const board = await desk.serve('board');
    try {
      const browser = await Browser.signedIn(board.address);
      const { columns } = await browser.get<Json>('api/cards');
      const [card] = columns.flatMap(({ cards }: Json) => cards);
      assert.equal(card.conflict, true);
      const [{ kind, key, sides }] = (await browser.get<Json>(`api/cards/${card.id}`)).conflicts;
      assert.deepEqual([kind, sides[0].value], ['late', '+Late.']);
      await browser.post(`api/cards/${card.id}/conflicts`, { key, keep: sides[1].keep });
      assert.deepEqual((await browser.get<Json>(`api/cards/${card.id}`)).conflicts, []);
    } finally {
      await board.stop();
    }
    assert.equal(desk.read('tasks/a.md'), TASK);
  });

  it('is undone by an ordinary commit, even with --strong', async () => {
    const done = await desk.ok('conflicts', '.', '--resolve', 'mine', '--strong');
    assert.deepEqual([typeof done.commit, done.level, done.remaining], ['string', 'local', 0]);
    assert.equal(desk.read('tasks/a.md'), TASK);
  });

  it('is undone under the token of the next claim', async () => {
    const { token } = await desk.ok('renew', 'tasks/a.md');
    const done = await desk.ok('conflicts', '.', '--resolve', 'mine', '--token', String(token));
    assert.equal(done.remaining, 0);
    assert.equal(desk.read('tasks/a.md'), TASK);
  });

  it('is listed with commands that work in the current folder', async () => {
    const text = await desk.text('-C', 'tasks', 'conflicts');
    assert.match(text, /to keep it: wn -C tasks conflicts a\.md --late --resolve theirs/);
  });
});

describe('late work in another copy of the next holder’s device', () => {
  it('is mine only in the copy that did it', async () => {
    const { desk, dispose } = await workspaceOfOne({ 'a.md': TASK });
    try {
      const second = new Machine(desk.root, 'second');
      second.env['WN_HOME'] = desk.home;
      await desk.ok('clone', '.', second.folder);
      const { token } = await second.ok('claim', 'a.md');
      second.write('a.md', `${TASK}Late.\n`);
      await second.ok('commit');
      await desk.ok('release', '--token', String(token));
      await desk.ok('claim', 'a.md');
      await second.ok('sync');
      const mineIn = async (copy: Machine): Promise<readonly string[]> =>
        (await copy.ok('conflicts')).items.map(({ mine }: Json) => mine);
      assert.deepEqual([await mineIn(second), await mineIn(desk)], [['keep'], ['undo']]);
    } finally {
      dispose();
    }
  });
});
