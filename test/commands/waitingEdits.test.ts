/** Which edits of code and settings wait with a held one, and when an open file stops waiting. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { needs } from '../support/needs.js';
import { sharedClock } from './clock.js';
import { workspaceOfTwo, type Machine } from './machine.js';

const TOKEN = ['ghp', '7Rk2mQ9xLw4TzB8nVc3YhJ6sDf1GpA5eUo0K'].join('_');
const HOUR_MS = 3_600_000;
const STATE = `${JSON.stringify({ runs: 1, name: 'the nightly job' })}\n`;
const FILES = {
  'app/shop.conf': 'port=80\n',
  'app/log.conf': 'level=1\n',
  'app/deep/cache.conf': 'size=1\n',
  'proxy/site.conf': 'upstream=80\n',
  'scripts/backup.sh': 'echo one\n',
  'state.json': STATE,
  'notes.md': 'One.\n',
};

describe('an automatic commit that holds an edit of settings', () => {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;
  let descriptors: number[] = [];

  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo(FILES));
  });
  afterEach(() => {
    closeAll();
    dispose();
  });

  function closeAll() {
    for (const descriptor of descriptors) fs.closeSync(descriptor);
    descriptors = [];
  }
  function writeAndKeepOpen(path: string, text: string) {
    descriptors.push(fs.openSync(join(lap.folder, path), 'w'));
    fs.writeSync(descriptors.at(-1)!, text);
  }
  const edit = (...paths: string[]) => {
    for (const path of paths) lap.write(path, `${lap.read(path)}more=1\n`);
  };
  const behind = () => Object.keys(FILES).filter((path) => desk.read(path) !== lap.read(path));
  const cron = (afterMs = 60_000) => {
    sharedClock(lap).aheadMs += afterMs;
    return lap.run('schedule', 'run', '--commit', '--quiet');
  };

  it('goes on holding them if the user renames the held file, or one that waits', async () => {
    lap.write('app/shop.conf', `token=${TOKEN}\n`);
    edit('proxy/site.conf');
    await cron();
    for (const [from, to] of [
      ['app/shop.conf', 'app/store.conf'],
      ['app/store.conf', 'app/deep/store.conf'],
      ['proxy/site.conf', 'proxy/web.conf'],
    ]) {
      fs.renameSync(join(lap.folder, from), join(lap.folder, to));
      await cron();
      await desk.ok('sync');
      assert.equal(desk.read('proxy/site.conf'), FILES['proxy/site.conf'], to);
    }
    lap.write('app/deep/store.conf', 'port=70\n');
    assert.equal((await cron()).exit, 0);
    assert.equal(desk.read('proxy/web.conf'), lap.read('proxy/web.conf'));
  });

  it('holds the edits of that run, and later ones only in its own folder', async () => {
    lap.write('app/shop.conf', `token=${TOKEN}\n`);
    edit('proxy/site.conf', 'notes.md');
    assert.equal((await cron()).exit, 3);
    edit('scripts/backup.sh', 'app/deep/cache.conf');
    assert.equal((await cron()).text, '');
    assert.deepEqual(behind(), ['app/shop.conf', 'proxy/site.conf']);

    edit('app/log.conf', 'proxy/site.conf');
    assert.match((await cron()).text, /left out app\/log\.conf: must wait for app\/shop\.conf/);
    assert.equal((await cron()).text, '');
    assert.deepEqual(behind(), ['app/shop.conf', 'app/log.conf', 'proxy/site.conf']);
    for (const path of behind()) assert.ok(lap.read('WN-CONFLICTS.md').includes(path), path);

    lap.write('app/shop.conf', 'port=70\n');
    assert.equal((await cron()).exit, 0);
    assert.deepEqual([behind(), lap.has('WN-CONFLICTS.md')], [[], false]);
  });

  it('holds the edits of a later run that finds the held file edited again', async () => {
    lap.write('app/shop.conf', `token=${TOKEN}\n`);
    await cron();
    edit('app/shop.conf', 'proxy/site.conf');
    await cron();
    assert.deepEqual(behind(), ['app/shop.conf', 'proxy/site.conf']);
  });

  it('keeps a repaired file waiting for the other held file of its run', async () => {
    for (const path of ['app/shop.conf', 'proxy/site.conf']) lap.write(path, `token=${TOKEN}\n`);
    await cron();
    lap.write('proxy/site.conf', 'upstream=70\n');
    await cron();
    assert.deepEqual(behind(), ['app/shop.conf', 'proxy/site.conf']);
  });

  it('holds nothing for a new file with a secret', async () => {
    lap.write('app/new.conf', `token=${TOKEN}\n`);
    edit('app/log.conf');
    await cron();
    assert.deepEqual(behind(), []);
  });

  it('prints a count and the first few of many, the new ones first', async () => {
    const many = Array.from({ length: 40 }, (_, at) => `app/${at}.conf`);
    for (const path of many) lap.write(path, 'a=1\n');
    await cron();
    lap.write('app/shop.conf', `token=${TOKEN}\n`);
    edit(...many);
    const { text } = await cron();
    assert.deepEqual([text.match(/^left out/gm)?.length, /… and 31 more/.test(text)], [10, true]);
    edit('app/log.conf');
    assert.match((await cron()).text, /^left out app\/log\.conf/m);
    for (const path of many) assert.ok(lap.read('WN-CONFLICTS.md').includes(`  ${path}\n`), path);
  });

  describe('because a program has it open', () => {
    before(function () {
      needs(this, 'Linux');
    });

    it('holds the others in silence at first, and not for over an hour', async () => {
      writeAndKeepOpen('proxy/site.conf', 'upstream=70\n');
      edit('app/shop.conf');
      const first = await cron();
      assert.deepEqual([first.exit, first.text], [0, '']);
      assert.match((await cron(HOUR_MS / 2)).text, /shop\.conf: must wait for proxy\/site\.conf/);
      assert.deepEqual(behind(), ['app/shop.conf', 'proxy/site.conf']);
      await cron(HOUR_MS / 2);
      assert.deepEqual(behind(), ['proxy/site.conf']);
    });

    it('commits the file once it is unchanged for a day', async () => {
      writeAndKeepOpen('state.json', STATE.replace('1', '2'));
      await cron();
      await cron(23 * HOUR_MS);
      assert.deepEqual(behind(), ['state.json']);
      assert.deepEqual([(await cron(HOUR_MS)).exit, behind()], [0, []]);
    });

    for (const [what, text] of [
      ['is empty', ''],
      ['doesn’t parse', STATE.slice(0, -4)],
      ['is under half of its size', '{"runs":2}\n'],
    ]) {
      it(`goes on holding a file that ${what}`, async () => {
        writeAndKeepOpen('state.json', text);
        await cron();
        assert.deepEqual([(await cron(25 * HOUR_MS)).exit, behind()], [3, ['state.json']]);
      });
    }
  });
});
