/** A guest's rights, their end and their revocation, over HTTPS on loopback. */
import assert from 'node:assert/strict';
import type * as api from '../../src/board/api.js';
import { sharedClock } from '../commands/clock.js';
import { workspaceOfOne, type Machine } from '../commands/machine.js';
import { Authority } from '../support/authority.js';
import { Browser } from '../support/browser.js';

const TASK = '---\nstatus: todo\n---\nA task.\n';
const [INSIDE, OUTSIDE] = ['tasks/cake.md', 'other/plan.md'];
const TLS = ['--tls-cert', '../cert.pem', '--tls-key', '../key.pem'];
const HOUR_MS = 3_600_000;

describe('the rights of a phone', () => {
  const HERE = ['--phone', '--host', '127.0.0.1'];
  for (const [days, flags] of [
    [1, HERE],
    [7, [...HERE, '--for', '7d']],
    [30, [...HERE, ...TLS]],
    [1, ['--phone', '--at', 'http://127.0.0.1:1']],
    [30, ['--phone', '--at', 'https://127.0.0.1:1']],
  ] as const) {
    it(`last ${days}d after wn board ${flags.join(' ')}`, async () => {
      const { desk, dispose } = await workspaceOfOne({ [INSIDE]: TASK });
      const { cert, key } = new Authority().issue({ names: ['127.0.0.1'] });
      desk.write('../cert.pem', cert);
      desk.write('../key.pem', key);
      const board = await desk.serve('board', ...flags);
      await board.stop().finally(dispose);
      const { expires } = board as typeof board & { expires: string };
      const hours = (Date.parse(expires) - sharedClock(desk).wallMs()) / HOUR_MS;
      assert.equal(Math.round(hours), days * 24);
    });
  }
});

for (const host of ['wn board --phone', 'an anchor']) {
  describe(`a guest over HTTPS at ${host}`, () => {
    const authority = new Authority();
    let desk: Machine;
    let dispose: () => void;
    let stop: () => Promise<unknown>;
    let guest: Browser;
    const cards = new Map<string, api.Card>();

    beforeEach(async () => {
      ({ desk, dispose } = await workspaceOfOne({ [INSIDE]: TASK, [OUTSIDE]: TASK }));
      const { cert, key } = authority.issue({ names: ['127.0.0.1'] });
      desk.write('../cert.pem', cert);
      desk.write('../key.pem', key);
    });
    afterEach(async () => {
      await stop();
      dispose();
    });

    async function serve(flags: readonly string[]): Promise<string> {
      if (host !== 'an anchor') {
        const board = await desk.serve('board', '--phone', '--host', '127.0.0.1', ...TLS, ...flags);
        stop = board.stop;
        return board.phone!;
      }
      const ports = ['--listen', '--http', '--board'].flatMap((flag) => [flag, '127.0.0.1:0']);
      const anchor = await desk.serve('anchor', '--root', '../anchor', ...ports, ...TLS);
      stop = anchor.stop;
      await desk.ok('anchors', 'add', anchor.address);
      const { board: at } = anchor as typeof anchor & { board: string };
      const invitation = await desk.serve('board', '--at', at, '--phone', ...flags);
      await invitation.stop();
      await sync();
      return invitation.address;
    }

    async function sync(): Promise<void> {
      if (host === 'an anchor') await desk.ok('sync');
    }

    async function signIn(...flags: string[]): Promise<void> {
      guest = await Browser.signedIn(await serve(flags), authority.cert);
      assert.equal(guest.base.protocol, 'https:');
      const { columns } = await guest.get<api.Board>('api/cards');
      for (const { id, path } of columns.flatMap((column) => column.cards))
        cards.set(path, await guest.get(`api/cards/${id}`));
    }

    /** The HTTP status of a claim, an edit, a new file beside the card, and the card's deletion. */
    async function tryChanges(path: string): Promise<number[]> {
      const { id, version } = cards.get(path)!;
      const statuses = [];
      for (const [route, body] of [
        [`cards/${id}/claim`, {}],
        [`cards/${id}`, { version, set: { status: 'done' } }],
        ['cards', { title: 'New', folder: path.split('/')[0] }],
        [`cards/${id}/delete`, {}],
      ] as const)
        statuses.push((await guest.ask('POST', `api/${route}`, body)).status);
      return statuses;
    }

    async function assertLockedOut(): Promise<void> {
      assert.deepEqual(await tryChanges(INSIDE), [401, 401, 401, 401]);
      for (const path of ['', 'api/cards', 'api/events', `api/files/${cards.get(INSIDE)!.id}`])
        assert.equal((await guest.ask('GET', path)).status, 401, path);
      await sync();
      assert.deepEqual([desk.files(), desk.read(INSIDE)], [[OUTSIDE, INSIDE], TASK]);
    }

    it('changes nothing with the right to read', async () => {
      await signIn('--act', 'read');
      assert.deepEqual(await tryChanges(INSIDE), [403, 403, 403, 403]);
    });

    it('changes only its own folder, and claims nothing without that right', async () => {
      await signIn('--path', 'tasks');
      assert.deepEqual(await tryChanges(OUTSIDE), [403, 403, 403, 403]);
      assert.deepEqual(await tryChanges(INSIDE), [403, 200, 200, 200]);
      const { id } = cards.get(INSIDE)!;
      await guest.post('api/cards', { title: 'Cake', folder: 'tasks' });
      assert.equal((await guest.post(`api/deleted/${id}/restore`, {})).path, 'tasks/cake-2.md');
    });

    it('is locked out when its time is over', async () => {
      await signIn('--for', '2h');
      sharedClock(desk).aheadMs += HOUR_MS;
      await guest.get('api/cards');
      sharedClock(desk).aheadMs += HOUR_MS;
      await assertLockedOut();
    });

    it('is locked out by a revocation, which also ends its stream of events', async () => {
      await signIn();
      const { closed } = await guest.follow();
      const { you } = await guest.get<api.WorkspaceInfo>('api/workspace');
      await sync();
      await desk.ok('device', 'revoke', you.device);
      await sync();
      await closed;
      await assertLockedOut();
    });
  });
}
