/** Each way in which work can wait shows in every view of the list, and its repair ends the wait. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { mock } from 'node:test';
import { LiveWorkspace } from '../../src/app/live/liveWorkspace.js';
import { closeRepositorySession } from '../../src/app/workspace/context.js';
import { notingHeldBackCommit } from '../../src/app/workspace/heldBack.js';
import { openCurrentRepository } from '../../src/app/workspace/repository.js';
import type { BoardSession } from '../../src/board/cards/session.js';
import { trouble } from '../../src/board/cards/trouble.js';
import { WnError } from '../../src/core/errors.js';
import { sharedClock } from '../commands/clock.js';
import { workspaceOfTwo, type Json, type Machine } from '../commands/machine.js';
import { skip } from '../support/skip.js';

const DAY_MS = 86_400_000;
const NOTES = Object.fromEntries(
  Array.from({ length: 12 }, (_, n) => [`notes/${n}.md`, `Note ${n}.\n`]),
);

describe('work that waits', () => {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;
  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'One.\n', ...NOTES }));
    const ticket = join(desk.root, 'lasting');
    const rights = ['--act', 'write,strong', '--expires', '0'];
    await desk.ok('invite', ...rights, '--via', desk.folder, '--out', ticket);
    await lap.ok('join', ticket);
    await lap.ok('sync');
  });
  afterEach(() => dispose());

  /** Returns the doctor's finding, after a check that the other views have it, too. */
  async function shownEverywhere(kind: string): Promise<Json> {
    const doctor = await lap.run('doctor', '--strict');
    const found = doctor.result.findings.find((each: Json) => each.kind === kind);
    assert.ok(found, doctor.text);
    assert.equal(doctor.exit, 4);
    assert.equal((await lap.run('status', '--check')).exit, 4);
    const metric = new RegExp(`^wn_${found.level}s\\{check="${found.check}"\\} [1-9]`, 'm');
    assert.match(await lap.text('stats', '--prometheus'), metric);
    return found;
  }

  async function barOfBoard(): Promise<string> {
    const context = lap.context();
    const live = new LiveWorkspace(context, await openCurrentRepository(context));
    const { items } = await trouble({
      live,
      repository: live.repository,
      isGuest: false,
    } as BoardSession);
    await live.close();
    await closeRepositorySession(context);
    return items.map(({ text }) => text).join('\n');
  }

  /** Runs the command of the repair that `pattern` picks. */
  async function follow({ repair }: Json, pattern: RegExp): Promise<void> {
    const command = pattern.exec(repair)?.[0];
    assert.ok(command, repair);
    await lap.ok(...command.split(' ').slice(1));
  }

  it('has one diagnosis on the board and in the status of a removed device', async () => {
    await lap.ok('sync');
    await desk.ok('device', 'revoke', 'lap');
    assert.equal((await lap.run('sync')).exit, 12);
    const bar = await barOfBoard();
    assert.match(bar, /^This device was .*removed [^\n]*wn join TICKET$/);
    assert.equal((await lap.onTerminal('status')).replace(/\s+/g, ' ').trim(), bar);
  });

  async function assertNothingWaits(): Promise<void> {
    await lap.ok('sync');
    await lap.ok('status', '--check');
    const { findings } = await lap.ok('doctor', '--strict');
    assert.deepEqual(
      findings.filter(({ level }: Json) => level !== 'ok'),
      [],
    );
  }

  it('shows a mass change that was held back', async () => {
    lap.remove('notes');
    await lap.run('sync', '-m', 'cron');
    await follow(await shownEverywhere('held_back'), /wn commit --allow-mass-change/);
    await assertNothingWaits();
    assert.equal(desk.has('notes'), false);
  });

  for (const [what, path, text] of [
    ['is too large', 'large.txt', 'x'.repeat(2_000)],
    [
      'looks like a secret',
      'key.pem',
      `-----BEGIN RSA PRIVATE KEY-----\n${'MIIEowIBAAKCAQ7x'.repeat(4)}\n`,
    ],
  ] as const) {
    it(`shows a file that ${what}`, async () => {
      await lap.ok('config', 'commit.newFileBytesMax', '1000');
      lap.write(path, text);
      await lap.run('sync', '-m', 'cron');
      await follow(await shownEverywhere('left_out'), /wn commit \S+ --force/);
      await assertNothingWaits();
      assert.equal(desk.read(path), text);
    });
  }

  it('shows an edit that needs a strong commit', async () => {
    lap.write('a.md', 'Two.\n');
    await lap.ok('commit', '--strong');
    lap.write('a.md', 'Three.\n');
    await lap.run('sync', '-m', 'cron');
    await follow(await shownEverywhere('needs_strong'), /wn commit( a\.md)? --strong( a\.md)?/);
    await assertNothingWaits();
    assert.equal(desk.read('a.md'), 'Three.\n');
  });

  it('shows a file in a folder that this copy leaves out', async () => {
    await lap.ok('config', 'receive.without', 'notes');
    await assertNothingWaits();
    lap.write('notes/new.md', 'New.\n');
    await lap.run('sync', '-m', 'cron');
    await follow(await shownEverywhere('left_out'), /wn config receive.without --unset/);
    await lap.ok('sync', '-m', 'cron');
    await assertNothingWaits();
    assert.deepEqual([desk.read('notes/new.md'), lap.read('notes/0.md')], ['New.\n', 'Note 0.\n']);
  });

  it('shows an automatic commit that failed, until one works', async () => {
    lap.write('a.md', 'Two.\n');
    const context = lap.context();
    const { replica } = await openCurrentRepository(context);
    const fail = () => Promise.reject(new WnError('failed', 'the disk is full'));
    await assert.rejects(notingHeldBackCommit(replica, { message: null, automatic: true }, fail));
    await closeRepositorySession(context);
    await follow(await shownEverywhere('commit_failed'), /wn commit/);
    lap.write('a.md', 'Three.\n');
    assert.doesNotMatch(await lap.text('status'), /failed/);
  });

  it('shows an open conflict', async () => {
    desk.write('a.md', 'Desk.\n');
    await desk.ok('commit');
    lap.write('a.md', 'Lap.\n');
    await lap.ok('sync', '-m', 'cron');
    await follow(await shownEverywhere('conflicts'), /wn conflicts/);
    await lap.ok('conflicts', 'a.md', '--resolve', 'mine');
    await assertNothingWaits();
  });

  it('shows received changes for a file that a program has open', async function () {
    if (process.platform !== 'linux') skip(this, 'only Linux shows which files are open');
    const output = fs.openSync(join(lap.folder, 'a.md'), 'a');
    const program = spawn('sleep', ['60'], { stdio: ['ignore', output, 'ignore'] });
    fs.closeSync(output);
    try {
      desk.write('a.md', 'Two.\n');
      await desk.ok('commit');
      await lap.run('sync');
      assert.match((await shownEverywhere('in_use')).repair, /close it.*wn sync/);
    } finally {
      program.kill();
      await once(program, 'exit');
    }
    await assertNothingWaits();
    assert.equal(lap.read('a.md'), 'Two.\n');
  });

  it('shows commits from a clock that was ahead', async () => {
    sharedClock(lap).aheadMs = DAY_MS;
    lap.write('a.md', 'Two.\n');
    await lap.ok('commit');
    sharedClock(lap).aheadMs = 0;
    await follow(await shownEverywhere('clock_behind'), /wn commit --trust-clock/);
    await assertNothingWaits();
    assert.equal(desk.read('a.md'), 'Two.\n');
  });

  it('shows commits of another device that are dated in the future', async () => {
    sharedClock(desk).aheadMs = DAY_MS;
    desk.write('a.md', 'Two.\n');
    await desk.ok('commit');
    await desk.ok('bundle', join(desk.root, 'bundle'));
    sharedClock(lap).aheadMs = 0;
    await lap.run('unbundle', join(desk.root, 'bundle'));
    await shownEverywhere('future_commits');
    await desk.ok('commit', '--trust-clock');
    await lap.ok('sync');
    await lap.ok('doctor', '--strict');
    assert.equal(lap.read('a.md'), 'Two.\n');
  });

  it('shows a push that failed, although the storage answers again', async () => {
    const drive = join(desk.root, 'drive');
    fs.mkdirSync(drive);
    await lap.ok('remote', 'add', 'drive', `file:${drive}`);
    fs.renameSync(drive, `${drive}-away`);
    fs.writeFileSync(drive, '');
    await lap.run('push');
    fs.rmSync(drive);
    fs.renameSync(`${drive}-away`, drive);
    assert.match(await barOfBoard(), /last sync with drive failed.*wn sync drive/);
    await follow(await shownEverywhere('sync_failed'), /wn sync drive/);
    await assertNothingWaits();
    assert.equal(await barOfBoard(), '');
  });

  it('fails doctor --strict for an unsent commit only after a day', async () => {
    fs.mkdirSync(join(desk.root, 'drive'));
    await desk.ok('remote', 'add', 'drive', `file:${join(desk.root, 'drive')}`);
    await desk.ok('sync');
    desk.write('a.md', 'Two.\n');
    await desk.ok('doctor', '--strict');
    sharedClock(desk).aheadMs = 2 * DAY_MS;
    await desk.ok('commit');
    const waiting = await desk.ok('doctor', '--strict');
    assert.ok(waiting.findings.some(({ kind }: Json) => kind === 'unsynced'));
    assert.equal(waiting.warnings, 0);
    sharedClock(desk).aheadMs = 4 * DAY_MS;
    const { exit, result, text } = await desk.run('doctor', '--strict', '--quiet');
    assert.deepEqual([exit, result.warnings], [4, 1]);
    assert.match(text, /1 to send.*\n.*wn sync drive/);
    // The days have passed for the drive's clock, too.
    const { statSync } = fs;
    const later = mock.method(fs, 'statSync', (path: string, options?: object) =>
      /clock-\d+$/.test(path) ? { mtimeMs: sharedClock(desk).wallMs() } : statSync(path, options),
    );
    syncBuiltinESMExports();
    await desk.ok('sync', 'drive').finally(() => {
      later.mock.restore();
      syncBuiltinESMExports();
    });
    await desk.ok('doctor', '--strict');
  });
});
