/** `wn batch` as agents use it: any command behind lines whose changes aren't written yet. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { LOCK_TIMEOUT_MS } from '../../../src/core/limits.js';
import { openDiskStorage } from '../../../src/node/disk/storage.js';
import { finished, startWn } from '../../support/program.js';
import {
  discard,
  PRODUCT_TEST_MS,
  scratch,
  twoDevices,
  type Device,
} from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';

const LINES = [
  'pull',
  'push',
  'sync',
  'claim a.md',
  'renew a.md',
  'release a.md',
  'set a.md s=1 --strong',
  'strong list',
  'strong release a.md s',
  'show a.md --strong',
  'anchors status',
  'clone . ../agent --as agent',
  'undo',
  'fsck',
  'reindex',
  'gc',
  'backup ../kept',
];

describe('wn batch', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let desk: Device;
  before(async () => {
    folder = scratch();
    [desk] = await twoDevices(folder, InProcessDevice);
    await desk.json(['remote', 'add', 'other', join(folder, 'b')]);
  });
  after(() => discard(folder));

  it('runs every command behind a change that is not written yet', async () => {
    const input = LINES.map((line, n) => `set a.md n=${n}\n${line}\n`).join('');
    const { stdout, status } = await desk.run(['batch'], input);
    const answers = stdout
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as { ok: boolean; line: number });
    const failed = answers.filter(({ ok }) => !ok);
    assert.deepEqual(
      failed.map((answer) => [LINES[(answer.line - 2) / 2], answer]),
      [],
    );
    assert.equal(status, 0);
    assert.equal(answers.length, 2 * LINES.length);
    assert.deepEqual((await desk.json(['fsck'])).result?.['problems'], []);
  });

  it('waits for the lock as long as it was told, unless a line says otherwise', async () => {
    const unlock = await openDiskStorage(join(desk.root, '.wn')).lock('lock');
    assert.ok(unlock !== null);
    const line = ['-C', desk.root, 'batch', '--lock-timeout', '1m'];
    const child = startWn(line, { env: { WN_HOME: desk.home } });
    const end = finished(child);
    child.stdin.write('set a.md waits=no --lock-timeout 0\n');
    await once(child.stdout, 'data');
    child.stdin.end('set a.md waits=yes\n');
    await setTimeout(LOCK_TIMEOUT_MS + 1_000);
    unlock();
    const { stdout } = await end;
    assert.deepEqual(stdout.match(/"exit":\d+/g), ['"exit":11', '"exit":0'], stdout);
  });

  it('sees between its lines what others have committed', async () => {
    const child = startWn(['-C', desk.root, 'batch'], { env: { WN_HOME: desk.home } });
    const end = finished(child);
    const answers = createInterface({ input: child.stdout });
    const ask = async (line: string): Promise<unknown> => {
      child.stdin.write(`${line}\n`);
      const [answer] = (await once(answers, 'line')) as [string];
      return (JSON.parse(answer) as { result: unknown }).result;
    };
    for (const line of ['list', 'show a.md']) await ask(line);
    await desk.json(['new', 'fresh.md']);
    await desk.json(['set', 'a.md', 'status=new']);
    for (const line of ['list', 'show a.md']) {
      assert.deepEqual(await ask(line), (await desk.json(line.split(' '))).result);
    }
    child.stdin.end();
    assert.equal((await end).status, 0);
  });

  it('gives none of its lines to the command of a claim', async () => {
    const line = 'claim a.md -- test /dev/stdin -ef /dev/null\n';
    const { status, stdout } = await desk.run(['batch'], line);
    assert.equal(status, 0, stdout);
  });

  it('says so where what a line has changed could not be written for a later one', async () => {
    const stranger = desk.with({ WN_HOME: join(folder, 'home-b') });
    const { stdout } = await stranger.run(['batch'], 'set a.md lost=1\npull\n');
    const answers = stdout.trimEnd().split('\n');
    assert.deepEqual(
      answers.map((line) => (JSON.parse(line) as { error: { code: string } }).error.code),
      ['denied', 'denied'],
    );
    assert.doesNotMatch(readFileSync(join(desk.root, 'a.md'), 'utf8'), /lost/);
  });
});
