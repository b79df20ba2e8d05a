/** The board on a list from `wn init --tasks`, through its HTTP interface. */
import assert from 'node:assert/strict';
import { mkdirSync, statSync } from 'node:fs';
import type * as api from '../../src/board/api.js';
import { encodeEditVersion } from '../../src/board/common/editVersion.js';
import { Machine, workspaceOfOne, type Server } from '../commands/machine.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { Browser } from '../support/browser.js';

let desk: Machine;
let browser: Browser;

async function cards(query = ''): Promise<api.CardSummary[]> {
  const { columns } = await browser.get<api.Board>(`api/cards?${query}`);
  return columns.flatMap((column) => column.cards);
}

async function paths(query = ''): Promise<string[]> {
  return (await cards(query)).map(({ path }) => path).sort();
}

async function card(path: string): Promise<api.Card> {
  return browser.get(`api/cards/${(await cards()).find((one) => one.path === path)!.id}`);
}

function add(title: string): Promise<api.SavedCard> {
  return browser.post('api/cards', { title, set: { status: 'todo' } });
}

async function set(path: string, values: object): Promise<api.SavedCard> {
  const { id, version } = await card(path);
  return browser.post(`api/cards/${id}`, { version, set: values });
}

describe('the board of a task list', () => {
  let board: Server;

  before(async () => {
    desk = new Machine(tempFolder(), 'desk');
    mkdirSync(desk.folder);
    await desk.ok('init', '--tasks');
    desk.write('lost.md', '---\nstatus: todo\nblocked_by: [nowhere, one]\n---\n# Lost\n');
    await desk.ok('commit');
    board = await desk.serve('board');
    browser = await Browser.signedIn(board.address);
    for (const title of ['One', 'Two', 'Three']) await add(title);
  });
  after(async () => {
    await board.stop();
    removeFolder(desk.root);
  });

  it('has instructions for agents that are no more private than wn.yaml', () => {
    const modeOf = (path: string) => statSync(`${desk.folder}/${path}`).mode;
    for (const path of ['AGENTS.md', '.agents/skills/wn-tasks/SKILL.md'])
      assert.equal(modeOf(path), modeOf('wn.yaml'), path);
  });

  it('shows only tasks as cards, whichever field makes the columns', async () => {
    assert.ok(desk.has('AGENTS.md'));
    const note = await browser.post('api/cards', { title: 'Ideas', folder: '', isNote: true });
    assert.deepEqual([note.isTask, desk.read('Ideas.md')], [false, '# Ideas\n']);
    for (const by of ['status', 'priority'])
      assert.deepEqual(await paths(`by=${by}`), ['lost.md', 'one.md', 'three.md', 'two.md'], by);
    const { columns } = await browser.get<api.Board>('api/cards');
    assert.deepEqual(
      columns.map(({ value }) => value),
      ['todo', 'doing', 'done'],
    );
  });

  it('offers an owner and a due date', async () => {
    assert.deepEqual(
      (await card('one.md')).form.map(({ name }) => name),
      ['status', 'priority', 'blocked_by', 'due', 'owner'],
    );
    await set('one.md', { owner: 'ann', due: '2020-01-02' });
    assert.deepEqual(await paths('query=owner=ann and due<7d'), ['one.md']);
  });

  it('finds the tasks of wn ready with the filter ready', async () => {
    await add('Get ready');
    await set('get-ready.md', { status: 'done', owner: 'ann' });
    const { tasks } = await desk.ok('ready');
    const ready = tasks.map(({ path }: { path: string }) => path).sort();
    assert.deepEqual(ready, ['one.md', 'three.md', 'two.md']);
    assert.deepEqual(await paths('query=ready'), ready);
    assert.deepEqual(await paths('query=ready owner=ann'), ['one.md']);
    assert.deepEqual(await paths('query=ready and status=done'), []);
    for (const words of ['get ready', '"ready"'])
      assert.deepEqual(await paths(`query=${words}`), ['get-ready.md'], words);
  });

  it('takes a title as a blocker, which stops blocking once it is done', async () => {
    for (const typed of ['Three', ' THREE', 'three.md']) {
      const { fields, blocked } = await set('two.md', { blocked_by: [typed] });
      assert.deepEqual([fields['blocked_by'], blocked], [['three.md'], true], typed);
    }
    await set('three.md', { status: 'done' });
    assert.equal((await card('two.md')).blocked, undefined);
  });

  it('refuses a blocker that isn’t exactly one other task', async () => {
    for (const title of ['Twin', 'Twin']) await add(title);
    const before = desk.read('three.md');
    for (const [typed, why] of [
      ['Tw', /no task is called “Tw”/],
      ['Ideas.md', /no task is called/],
      ['Three', /can’t depend on itself/],
      ['Two', /“Two” already depends on “Three”/],
      ['Twin', /fits 2 tasks.*twin-2\.md/],
    ] as const)
      await assert.rejects(set('three.md', { blocked_by: [typed] }), why);
    assert.equal(desk.read('three.md'), before);
  });

  it('removes a blocker that the page still knows by its typed title', async () => {
    const { id, version: stored } = await card('twin.md');
    await set('twin.md', { blocked_by: ['Two'] });
    const fields = { blocked_by: ['Two'] };
    const version = encodeEditVersion({ stored, texts: [], fields, unsent: ['blocked_by'] });
    const saved = await browser.post(`api/cards/${id}`, { version, set: { blocked_by: ['One'] } });
    assert.deepEqual(saved.fields['blocked_by'], ['one.md']);
  });

  it('reports a link to nothing, and still edits the list around it', async () => {
    const brokenIn = ({ links }: api.Card) => links?.filter(({ path }) => path === null);
    const broken = [{ field: 'blocked_by', item: 'nowhere', path: null }];
    assert.deepEqual(brokenIn(await card('lost.md')), broken);
    const longer = await set('lost.md', { blocked_by: ['nowhere', 'one', 'Two'] });
    assert.deepEqual(brokenIn(longer), broken);
    assert.deepEqual(brokenIn(await set('lost.md', { blocked_by: ['one'] })), []);
  });

  it('follows a renamed blocker, also if a new task takes its name', async () => {
    await add('Paint');
    await add('Hang');
    assert.equal((await set('hang.md', { blocked_by: ['Paint'] })).links, undefined);
    await desk.ok('mv', 'paint.md', 'wall.md');
    await add('Paint');
    assert.deepEqual((await card('hang.md')).links, [
      { field: 'blocked_by', item: 'paint.md', path: 'wall.md' },
    ]);
  });

  it('restores a file under a free name if its own is taken', async () => {
    const { id, version } = await add('Cake');
    await browser.post(`api/cards/${id}`, { version, body: '# Cake\n\nThe first.\n' });
    const remove = () => browser.post(`api/cards/${id}/delete`, {});
    const restore = () => browser.post<api.LinkedFile>(`api/deleted/${id}/restore`, {});
    await remove();
    assert.equal((await restore()).path, 'cake.md');
    await remove();
    await add('Cake');
    assert.equal((await restore()).path, 'cake-2.md');
    assert.match(desk.read('cake-2.md'), /The first/);
    assert.doesNotMatch(desk.read('cake.md'), /The first/);

    // An edit that has waited offline also brings a file back.
    await remove();
    await add('Cake');
    const edit = { version, set: { owner: 'ben' }, once: 'waited' };
    const saved = await browser.post<api.SavedCard>(`api/cards/${id}`, edit);
    assert.deepEqual([saved.path, saved.wasDeleted], ['cake-2-2.md', true]);
    assert.deepEqual((await desk.ok('conflicts')).items, []);
  });
});

describe('the board of tasks with ids', () => {
  it('names a blocker by its id, and shows a task that has no status', async () => {
    const workspace = await workspaceOfOne({
      'wn.yaml': `types:
  task:
    match: "*.md"
    fields: { status: {} }
    task: { id: id, blocked_by: dependencies, open: any }
`,
      'a.md': '---\nid: TASK-1\ntitle: Plan\n---\n',
      'b.md': '---\nid: TASK-2\nstatus: todo\n---\n',
      'readme.md': '# Tasks\n',
    });
    const board = await workspace.desk.serve('board');
    try {
      browser = await Browser.signedIn(board.address);
      assert.deepEqual(await paths(), ['a.md', 'b.md']);
      const { fields, blocked } = await set('b.md', { dependencies: ['Plan'] });
      assert.deepEqual([fields['dependencies'], blocked], [['TASK-1'], true]);
    } finally {
      await board.stop();
      workspace.dispose();
    }
  });
});
