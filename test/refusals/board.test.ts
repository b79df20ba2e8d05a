/** Refusals of the board, in a browser and of the command. Their hints lead to a board that works. */
import assert from 'node:assert/strict';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import type { Board } from '../../src/board/api.js';
import { splitWords } from '../../src/core/text/shellWords.js';
import { expectFollowed } from '../commands/followHints.js';
import { type Machine, workspaceOfOne, type Json, type Server } from '../commands/machine.js';
import { Browser } from '../support/browser.js';
import type { Document } from '../support/program.js';

const TASK = '---\nstatus: todo\n---\nBody.\n';

describe('a hint on the board', () => {
  let desk: Machine;
  let dispose = (): void => undefined;
  let board: Server | null = null;
  let browser: Browser;

  const open = async (...flags: readonly string[]): Promise<void> => {
    board = await desk.serve('board', ...flags);
    browser = await Browser.signedIn(board.address);
  };
  const close = async (): Promise<void> => {
    await board?.stop();
    board = null;
  };
  /** Asks for something that is refused. Returns the code and the hint. */
  const refusal = async (method: string, path: string, body?: unknown): Promise<string> => {
    const { status, text } = await browser.ask(method, path, body);
    assert.ok(status >= 400, text);
    const { code, hint } = JSON.parse(text).error;
    return `${code}: ${hint}`;
  };

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': TASK, 'b.md': TASK }));
  });
  afterEach(async () => {
    await close();
    dispose();
  });

  it('comes from a check that was set while the board ran', async () => {
    await open();
    await desk.ok('config', 'hooks.check', 'exit 1');
    assert.match(await refusal('POST', 'api/cards', { title: 'Bake' }), /^check_failed: /);
  });

  it('leads to a page that can save', async () => {
    await open();
    const [card] = (await browser.get<Json>('api/cards')).columns.flatMap(
      ({ cards }: Json) => cards,
    );
    const path = `api/cards/${card.id}`;
    const { version } = await browser.get<Json>(path);

    // A page of another version of wn asks for other things. Loading it again brings this one's.
    assert.match(await refusal('GET', 'api/none'), /^not_found: load the page again/);
    assert.match(await refusal('POST', path, { version }), /^invalid: .*load the page again/);
    await browser.post(path, { version, body: 'Saved.\n' });
    assert.match(desk.read('a.md'), /Saved\./);

    const unknown = { version: 'AAAA', body: 'Again.\n' };
    assert.match(
      await refusal('POST', path, unknown),
      /^invalid: .*open the file again, and repeat/,
    );
    const again = await browser.get<Json>(path);
    await browser.post(path, { version: again.version, body: 'Again.\n' });
    assert.match(desk.read('a.md'), /Again\./);

    const long = { version: again.version, body: 'x'.repeat(5_000_000) };
    assert.match(await refusal('POST', path, long), /^too_large: .*edit the file in the workspace/);
    desk.write('a.md', `${TASK}${long.body}`);
    await desk.ok('commit');
    desk.write('a.md', TASK);
    await desk.ok('commit');

    await desk.ok('set', 'a.md', 'status=doing', '--strong');
    const old = await browser.get<Json>(path);
    await desk.ok('set', 'a.md', 'status=done', '--strong');
    const late = { version: old.version, set: { status: 'todo' } };
    assert.match(
      await refusal('POST', path, late),
      /^conflict: .*look at the new value, then try again/,
    );
    const { version: newest } = await browser.get<Json>(path);
    await browser.post(path, { version: newest, set: { status: 'todo' } });
    assert.match(desk.read('a.md'), /^status: todo$/m);
  });

  it('leads to a strong commit of a text', async () => {
    desk.write('a.md', `${TASK}More.\n`);
    await desk.ok('commit', '--strong');
    await open();
    const [card] = (await browser.get<Json>('api/cards')).columns.flatMap(
      ({ cards }: Json) => cards,
    );
    const path = `api/cards/${card.id}`;
    const { version } = await browser.get<Json>(path);
    await browser.post(path, { version, set: { owner: 'ann' } });
    const hint = await refusal('POST', path, { version, body: 'Mine.\n' });
    assert.match(hint, /^conflict: .*edit the file, and commit it with: wn commit --strong/);
    desk.write('a.md', `${desk.read('a.md')}Mine.\n`);
    await desk.ok('commit', '--strong');
    const now = await browser.get<Json>(path);
    assert.match(now.body, /Mine\./);
    assert.equal(desk.read('a.md').includes('owner: ann'), true);
  });

  it('leads a browser back in, and a phone to this machine', async () => {
    await open();
    browser = new Browser(browser.base);
    assert.match(await refusal('GET', 'api/cards'), /^denied: run wn board again, and open/);
    await close();
    await open();
    await browser.get('api/cards');
    await close();

    const { networkInterfaces } = os;
    os.networkInterfaces = () => ({});
    syncBuiltinESMExports();
    try {
      await expectFollowed(desk, [
        [
          'board --phone',
          'unreachable',
          /or name its address: --host ADDRESS/,
          async () => {
            await open('--phone', '--host', '127.0.0.1');
            await Browser.signedIn(board?.phone ?? '');
            return 'status';
          },
        ],
        async () => {
          await close();
          os.networkInterfaces = () => assert.fail('the system forbids it');
          syncBuiltinESMExports();
        },
        [
          'board --phone',
          'unreachable',
          /name this machine’s address: --host ADDRESS/,
          async () => {
            await open('--phone', '--host', '127.0.0.1');
            await Browser.signedIn(board?.phone ?? '');
            return 'status';
          },
        ],
        [
          'board --at anchor.example',
          'usage',
          /as https:\/\/anchor\.example:8443/,
          'board --at https://anchor.example:8443',
        ],
      ]);
    } finally {
      os.networkInterfaces = networkInterfaces;
      syncBuiltinESMExports();
    }
  });

  it('leads to another name, to the undo of a strong commit, and to a deleted card', async () => {
    const server = await desk.serve('board');
    const browser = await Browser.signedIn(server.address);
    const refused = async (code: string, ...asked: Parameters<Browser['ask']>): Promise<string> => {
      const { error } = JSON.parse((await browser.ask(...asked)).text) as Document;
      assert.equal(error?.code, code);
      return error.hint ?? '';
    };
    try {
      const { columns } = await browser.get<Board>('api/cards');
      const cardOf = (wanted: string): string => {
        const cards = columns.flatMap(({ cards }) => cards);
        return `api/cards/${cards.find(({ path }) => path === wanted)?.id}`;
      };
      const [card, other] = [cardOf('a.md'), cardOf('b.md')];
      const { version } = await browser.get<{ version: string }>(card);
      const set = { ' k': 1 };
      assert.match(await refused('invalid', 'POST', card, { version, set }), /choose another name/);
      await browser.post(card, { version, set: { k: 1 } });
      assert.match(desk.read('a.md'), /^k: 1$/m);

      await desk.ok('set', 'a.md', 'k=2', '--strong');
      const [{ commit }] = (await desk.ok('log', '--limit', '1')).items as [Json];
      const [, ...undo] = splitWords(
        /wn undo \S+/.exec(await refused('invalid', 'POST', `${card}/undo`, { commit }))?.[0] ?? '',
      );
      const { failure } = await desk.run(...undo);
      const [, ...back] = splitWords(/wn set [^;]+/.exec(failure?.hint ?? '')?.[0] ?? '');
      await desk.ok(...back);
      assert.match(desk.read('a.md'), /^k: 1$/m);

      await desk.ok('rm', 'b.md');
      assert.match(await refused('not_found', 'GET', other), /to look for it: wn log/);
      const [last] = (await desk.ok('log')).items as [Json];
      await desk.ok('undo', last.commit);
      await browser.get(other);
    } finally {
      await server.stop();
    }
  });
});
