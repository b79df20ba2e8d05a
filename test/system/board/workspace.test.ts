import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type * as api from '../../../src/board/api.js';
import { eventually } from '../../support/anchor.js';
import { BoardProcess, Browser } from '../../support/browser.js';
import { discard, type Device, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { daemon } from '../product/relayed.js';

const FILES = {
  'tasks/checkout.md':
    '---\nstatus: todo\nowner: carla\nlabels: [legal, bug]\npriority: P0\n---\n# Checkout says page not found (Zürich)\n',
  'tasks/drain.md': '---\nstatus: review\ntitle: Blocked drain, E=mc2\nlabels: [bug]\n---\nOne\n',
  'tasks/broken.md': '---\nstatus: todo\nlabels: [a, b\n---\n# Bake\n',
  'notes/Plan.md': '---\ntags: [travel]\n---\nWe take the night train.\n\n- [ ] Book\n- [ ] Pack\n',
  'notes/old/Plan.md': 'By train, or by bus.\n',
  'notes/Train.md': 'Times\n',
  'notes/map.svg': '<svg xmlns="http://www.w3.org/2000/svg"><script>alert(1)</script></svg>',
  'page.html': '<script>alert(1)</script>',
};

describe('the whole workspace on the board', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let device: Device;
  let board: BoardProcess;
  let browser: Browser;

  before(async () => {
    folder = scratch();
    device = new InProcessDevice(join(folder, 'a'), 'ann');
    for (const [path, text] of Object.entries(FILES)) device.write(path, text);
    writeFileSync(join(device.root, 'photo.png'), Buffer.alloc(300_000, '\0abc'));
    await device.json(['init']);
    await device.run(['commit', '-m', 'import']);
    await device.json(['config', 'discovery.lan', 'false']);
    board = await BoardProcess.start(device, ['--phone', '--host', '127.0.0.1', '--path', 'notes']);
    browser = await Browser.signedIn(board.address);
  });
  after(async () => {
    assert.equal(await board.stop(), 130, board.text);
    discard(folder);
  });

  const search = async (words: string) =>
    (await browser.get<api.NoteSearch>(`api/search?words=${encodeURIComponent(words)}`)).hits;
  const found = async (words: string) => (await search(words)).map(({ path }) => path);
  const onDisk = (path: string) => readFileSync(join(device.root, path), 'utf8');
  const changes = async () => (await browser.get<api.HistoryPage>('api/changes')).entries;

  async function file(path: string, by = browser): Promise<api.Card> {
    const [, parent = '', name] = /^(?:(.*)\/)?(.*)$/.exec(path)!;
    const items = await by.get<api.FolderItem[]>(`api/folder?path=${parent}`);
    return by.get<api.Card>(`api/cards/${items.find((item) => item.name === name)?.id}`);
  }

  async function edit(path: string, change: object): Promise<api.SavedCard> {
    const { id, version } = await file(path);
    return browser.post(`api/cards/${id}`, { version, ...change });
  }

  it('filters cards by what they show, and plain words are never an error', async () => {
    const filter = async (text: string) => {
      const { columns, queryError } = await browser.get<api.Board>(
        `api/cards?query=${encodeURIComponent(text)}`,
      );
      return queryError ?? columns.flatMap(({ cards }) => cards.map(({ path }) => path)).join();
    };
    for (const text of [
      'zurich checkout',
      '#legal',
      '@Carla',
      'page not found',
      '(Zürich)',
      '"page not',
      'p0',
      'bug owner=carla',
      'tasks/ found',
      'labels~bug and not status=review',
    ])
      assert.equal(await filter(text), 'tasks/checkout.md', text);
    for (const text of ['blocked', 'E=mc2'])
      assert.equal(await filter(text), 'tasks/drain.md', text);
    for (const text of ['and or', 'nothing)', 'train', '../'])
      assert.equal(await filter(text), '', text);
    assert.match(await filter('status='), /expected a value/);
  });

  it('makes columns of owners, labels and statuses that nobody has declared', async () => {
    const columnsBy = async (by: string) =>
      (await browser.get<api.Board>(`api/cards?by=${by}`)).columns.map(
        ({ value, cards }) => `${JSON.stringify(value)} ${cards.length}`,
      );
    assert.deepEqual(await columnsBy('labels'), ['"bug" 2', '"legal" 1', 'null 1']);
    assert.deepEqual(await columnsBy('owner'), ['"carla" 1', 'null 2']);
    assert.deepEqual(await columnsBy('status'), [
      '"todo" 1',
      '"doing" 0',
      '"review" 1',
      '"done" 0',
      'null 1',
    ]);
    assert.deepEqual((await browser.get<api.Board>('api/cards')).groupings, [
      'status',
      'owner',
      'labels',
    ]);
    assert.equal((await file('tasks/checkout.md')).urgency, 'urgent');
  });

  it('finds notes by name, folder and text, also after files and folders have moved', async () => {
    assert.deepEqual(await found('train'), [
      'notes/Train.md',
      'notes/Plan.md',
      'notes/old/Plan.md',
    ]);
    assert.deepEqual(await found('train old'), ['notes/old/Plan.md']);
    const [hit] = await search('NIGHT travel');
    assert.deepEqual(
      hit?.excerpt.filter(({ isMarked }) => isMarked).map(({ text }) => text),
      ['night'],
    );
    await device.json(['mv', 'notes/old', 'notes/past']);
    assert.deepEqual(await found('bus'), ['notes/past/Plan.md']);
    await device.json(['mv', 'notes/Train.md', 'Times.md']);
    assert.deepEqual(await found('times'), ['Times.md']);
    await edit('Times.md', { body: 'Ferries\n' });
    assert.deepEqual(await found('ferries'), ['Times.md']);
  });

  it('resolves links as Obsidian does', async () => {
    const targets = [
      'Plan',
      '../plan.md',
      '/Times.md',
      'past/Plan',
      'map.svg',
      'Nothing',
      '../../../etc/passwd',
    ];
    const { id } = await file('notes/past/Plan.md');
    const links = await browser.post<(api.LinkedFile | null)[]>(`api/cards/${id}/links`, {
      targets,
    });
    assert.deepEqual(
      links.map((link) => link?.path ?? null),
      [
        'notes/past/Plan.md',
        'notes/Plan.md',
        'Times.md',
        'notes/past/Plan.md',
        'notes/map.svg',
        null,
        null,
      ],
    );
  });

  it('sends files so that no script in them can run', async () => {
    for (const [path, type, disposition] of [
      ['notes/map.svg', 'image/svg+xml', 'attachment'],
      ['page.html', 'application/octet-stream', 'attachment'],
      ['photo.png', 'image/png', 'inline'],
    ] as const) {
      const address = `api/files/${(await file(path)).id}`;
      const { headers, text } = await browser.ask('GET', address);
      assert.equal(text, onDisk(path));
      assert.deepEqual(
        [headers['content-type'], headers['content-disposition']?.split(';')[0]],
        [type, disposition],
      );
      assert.match(String(headers['content-security-policy']), /^sandbox; default-src 'none'/);
      assert.equal((await new Browser(browser.base).ask('GET', address)).status, 401);
    }
  });

  it('names the mistake in a front matter, and sets no field until it is corrected', async () => {
    const { problem, broken, body } = await file('tasks/broken.md');
    assert.deepEqual([/^line \d/.test(problem ?? ''), broken], [true, true]);
    await assert.rejects(
      edit('tasks/broken.md', { set: { status: 'done' } }),
      /front matter is broken/,
    );
    const corrected = await edit('tasks/broken.md', { body: body!.replace('b\n', 'b]\n') });
    assert.deepEqual(
      [corrected.problem, corrected.fields],
      [null, { labels: ['a', 'b'], status: 'todo' }],
    );
  });

  it('merges a tick that two edits of one version both have', async () => {
    const { id, version, body } = await file('notes/Plan.md');
    const ticked = body!.replace('[ ] Book', '[x] Book');
    await browser.post(`api/cards/${id}`, { version, body: ticked });
    const merged = await browser.post(`api/cards/${id}`, { version, body: `${ticked}- [ ] Go\n` });
    assert.deepEqual([merged.body, merged.conflicts], [`${ticked}- [ ] Go\n`, []]);
  });

  it('tells the history in words, with the differences of a run of autosaves', async () => {
    const { history } = await edit('tasks/drain.md', {
      set: { status: 'done', owner: 'ben', board_order: 'm' },
    });
    const words = ({ changed }: api.HistoryEntry) =>
      changed.flatMap(({ phrases }) => phrases.map((one) => Object.values(one).join('|'))).sort();
    assert.deepEqual(history.map(words), [['assigned||to ben', 'moved||to done'], ['created||']]);
    for (const text of ['Two', 'Three']) {
      device.write('tasks/drain.md', `${onDisk('tasks/drain.md')}${text}\n`);
      await eventually('it is committed', async () =>
        (await file('tasks/drain.md')).body!.includes(text),
      );
    }
    const [run] = await changes();
    assert.deepEqual(
      [words(run!), run!.message, run!.changed[0]?.title],
      [['edited the text|of|'], null, 'Blocked drain, E=mc2'],
    );
    const { hunks } = await browser.get<api.TextDifferences>(
      `api/changes/${run!.commit}/files/${run!.changed[0]!.id}`,
    );
    assert.deepEqual(
      hunks.flat().filter((line) => !line.startsWith(' ')),
      ['+Two', '+Three'],
    );
    await browser.post(`api/changes/${run!.commit}/undo`, {});
    assert.match(onDisk('tasks/drain.md'), /---\nOne\n$/);
  });

  it('deletes a card and brings it back, and asks before it undoes a change of several files', async () => {
    const { commit } = await browser.post<api.DeleteCardResult>(
      `api/cards/${(await file('tasks/checkout.md')).id}/delete`,
      {},
    );
    assert.deepEqual(
      [existsSync(join(device.root, 'tasks/checkout.md')), await found('checkout')],
      [false, []],
    );
    await browser.post(`api/changes/${commit}/undo`, {});
    assert.deepEqual(
      [onDisk('tasks/checkout.md'), await found('checkout')],
      [FILES['tasks/checkout.md'], ['tasks/checkout.md']],
    );

    const imported = (await changes()).find(({ message }) => message === 'import')!;
    for (const body of [{}, { files: 8 }]) {
      const asked = await browser.post<api.UndoChangeResult>(
        `api/changes/${imported.commit}/undo`,
        body,
      );
      assert.deepEqual(
        [asked.filesToConfirm, asked.commit, onDisk('page.html')],
        [9, null, FILES['page.html']],
      );
    }
    await device.json(['mv', 'notes', 'moved']);
    const undo = `api/changes/${(await changes())[0]!.commit}/undo`;
    assert.equal((await browser.post<api.UndoChangeResult>(undo, {})).filesToConfirm, 3);
    await browser.post(undo, { files: 3 });
    assert.equal(onDisk('notes/map.svg'), FILES['notes/map.svg']);
  });

  it('lists all conflicts, and lets a guest change nothing outside its folder', async () => {
    const { id, version } = await file('tasks/checkout.md');
    await browser.post(`api/cards/${id}`, { version, set: { owner: 'ann' } });
    const { commit } = await browser.post<api.SavedCard>(`api/cards/${id}`, {
      version,
      set: { owner: 'ben' },
    });
    const { items } = await browser.get<api.ConflictList>('api/conflicts');
    assert.deepEqual(
      items.map(({ path, conflict }) => [path, conflict.about]),
      [['tasks/checkout.md', 'owner']],
    );
    const resolution = { key: items[0]!.conflict.key, keep: 'mine' };

    const phone = await Browser.signedIn(board.phone);
    assert.deepEqual(
      [
        (await file('tasks/checkout.md', phone)).mayEdit,
        (await file('notes/Plan.md', phone)).mayEdit,
      ],
      [false, true],
    );
    const { devices } = await phone.get<api.DevicesAndInvitations>('api/people');
    assert.match(devices[0]!.right!, /^Can read everything(,| and) change files in notes\//);
    const before = await changes();
    const current = (await file('tasks/checkout.md')).version;
    for (const [path, body] of [
      [`cards/${id}`, { version: current, body: 'Mine\n' }],
      [`cards/${id}`, { version: current, set: { board_order: 'a' } }],
      [`cards/${id}/delete`, { confirmed: true }],
      [`cards/${id}/claim`, {}],
      [`changes/${commit}/undo`, {}],
      [`changes/${before.find(({ message }) => message === 'import')!.commit}/undo`, { files: 9 }],
      [`conflicts/${id}`, resolution],
      ['questions/0123456789ab', { answer: 'other' }],
      ['cards', { title: 'Outside', folder: 'tasks', isNote: true }],
      ['cards', { title: 'Outside', folder: 'notes/../tasks' }],
      ['pairing', { rights: 'read' }],
    ] as const) {
      const { status, text } = await phone.ask('POST', `api/${path}`, body);
      assert.ok(status === 403 || status === 400, `${path}: ${text}`);
    }
    assert.deepEqual(await changes(), before);
    const note = await phone.post('api/cards', { title: '../Ideas: [new]', isNote: true });
    assert.equal(note.path, 'notes/Ideas new.md');
    await browser.post(`api/conflicts/${id}`, resolution);
    assert.equal((await browser.get<api.ConflictList>('api/conflicts')).total, 0);
  });

  it('pairs a device by four words', async () => {
    const relay = await daemon(['relay', '--listen', '127.0.0.1:0'], join(folder, 'home-relay'));
    try {
      await device.json(['config', 'discovery.relay', relay.address]);
      const { pairing } = await browser.post<api.DevicesAndInvitations>('api/pairing', {
        rights: 'read',
      });
      mkdirSync(join(folder, 'lap'));
      const lap = new InProcessDevice(join(folder, 'lap'), 'lap', folder);
      await lap.json([...pairing!.command.split(' ').slice(1), 'copy', '--no-lan']);
      const people = () => browser.get<api.DevicesAndInvitations>('api/people');
      await eventually('it has joined', async () => (await people()).pairing?.state === 'joined');
      const { devices, pairing: ended } = await people();
      assert.equal(
        devices.find(({ name, you }) => !you && name === ended?.deviceName)?.right,
        'Can read everything',
      );
      assert.equal(readFileSync(join(lap.root, 'copy/Times.md'), 'utf8'), 'Ferries\n');
      // Words that are still open must not keep the board from ending.
      await browser.post('api/pairing', { rights: 'own' });
      assert.equal(await board.stop(), 130);
    } finally {
      await relay.stop('SIGTERM');
    }
  });
});
