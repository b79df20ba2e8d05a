/** The built program with a protected key: the README's first screen, a schedule, and kills. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { splitWords } from '../../../src/core/text/shellWords.js';
import { Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { lockKey } from '../../support/lockKey.js';
import { ROOT } from '../../support/program.js';
import { sample } from '../../support/seed.js';

describe('a protected key', function () {
  this.timeout(PRODUCT_TEST_MS);
  let top: string;

  const program = (name: string, text: string): void =>
    fs.writeFileSync(join(top, 'bin', name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });

  async function protectedDevice(name: string): Promise<Device> {
    const HOME = join(top, name);
    fs.mkdirSync(join(HOME, 'notes'), { recursive: true });
    const env = {
      HOME,
      PATH: `${top}/bin:/usr/bin:/bin`,
      WN_SERVICE: 'none',
      WN_SSH_COMMAND: `${top}/bin/login`,
    };
    const device = new Device(join(HOME, 'notes'), name, top, env);
    // Only the laptop gets the usual rounds of bcrypt, since each command pays for them.
    if (name === 'lap') {
      assert.equal((await device.run(['id', '--passphrase'], `${name}’s secret\n`)).status, 0);
    } else {
      await device.json(['id']);
      await lockKey(device.home, `${name}’s secret`);
    }
    await device.refuses(['id'], 12, 'denied');
    await device.json(['config', 'key.passphraseCommand', `key-store ${name}`]);
    return device;
  }

  beforeEach(() => {
    top = scratch();
    for (const folder of ['bin', 'server']) fs.mkdirSync(join(top, folder));
    program('key-store', 'echo "$1’s secret"');
    program('wn', `exec '${process.execPath}' '${ROOT}/bin/wn.js' "$@"`);
    program(
      'login',
      `for last; do [ "$last" != -G ] || exit 1; done\ncd '${top}/server' && HOME=$PWD WN_HOME=$PWD/key exec sh -c "$last"`,
    );
    program(
      'crontab',
      `[ "$1" = - ] && exec cat > '${top}/table'; cat '${top}/table' 2>/dev/null || { echo no crontab for user >&2; exit 1; }`,
    );
  });
  afterEach(() => discard(top));

  it('runs the README’s first screen, and a schedule', async () => {
    const [desk, lap] = [await protectedDevice('desk'), await protectedDevice('lap')];
    const screen = /^## Sync your machines\n([^]*?)^## /m.exec(
      fs.readFileSync(join(ROOT, 'README.md'), 'utf8'),
    )![1]!;
    const isAtServer = (name: string): boolean => fs.existsSync(join(top, 'server/notes', name));
    desk.write('a.md', 'one\n');
    try {
      let device = desk;
      for (const line of screen.split('\n')) {
        if (line.startsWith('# on your laptop')) device = lap.in(join(top, 'lap'));
        if (line === 'cd notes') device = lap;
        if (!line.startsWith('wn ')) continue;
        const typed = line
          .replace(/\s+#.*/, '')
          // At a terminal, a question stands for this flag.
          .replace('clone server:notes', '$& --grant')
          .replace('server:', 'localhost:');
        await device.json(splitWords(typed).slice(1));
      }
      await desk.json(['up', '--listen', '127.0.0.1:0']);
      assert.equal(fs.readFileSync(join(lap.root, 'a.md'), 'utf8'), 'one\n');
      desk.write('saved.md', 'two\n');
      while (!isAtServer('saved.md')) await sleep(100);
    } finally {
      await desk.run(['down']);
    }

    await lap.json(['schedule', '--using', 'cron', '--jitter', '0s', '--commit']);
    lap.write('scheduled.md', 'three\n');
    const entry = fs.readFileSync(join(top, 'table'), 'utf8').trim().split('\n').at(-1)!;
    const env = { HOME: join(top, 'lap'), PATH: '/usr/bin:/bin' };
    spawnSync('sh', ['-c', entry.split(' ').slice(5).join(' ')], { env, cwd: env.HOME });
    assert.ok(isAtServer('scheduled.md'));

    program('key-store', 'exit 1');
    assert.match(
      (await lap.run(['doctor'])).stdout,
      /for the schedule, the command for the passphrase/,
    );
  });

  const CHANGES = [
    ['set', null, 'new'],
    ['changed', 'old', 'new'],
    ['removed', 'old', null],
  ] as const;
  // The same code replaces the file each time. A new passphrase pays for bcrypt twice at each step.
  for (const [what, before, after] of sample(CHANGES, ([name]) => name === 'removed')) {
    it(`survives a kill at each step while its passphrase is ${what}`, async () => {
      const desk = new Device(top, 'desk', top);
      const file = join(desk.home, 'device_ed25519');
      await desk.json(['id']);
      if (before !== null) await lockKey(desk.home, before);
      // OpenSSH reads the file, so a fault of our own reader can't hide one of our writer.
      const opened = (passphrase: string | null): string =>
        spawnSync('ssh-keygen', ['-y', '-P', passphrase ?? '', '-f', file], { encoding: 'utf8' })
          .stdout;
      const [text, key] = [fs.readFileSync(file), opened(before)];
      assert.match(key, /^ssh-ed25519 /);
      const found = new Set<string>();
      // After a kill, the next run has more to do, since it removes what the kill has left.
      for (let step = 1, status = null; status === null; step++) {
        fs.writeFileSync(file, text);
        const killed = desk.with({
          NODE_OPTIONS: `--require ${join(import.meta.dirname, '../support/killAtStep.cjs')}`,
          KILL_AT_STEP: String(step),
          WN_PASSPHRASE_COMMAND: `echo ${before}`,
        });
        ({ status } = await killed.run(
          ['id', after ? '--passphrase' : '--no-passphrase'],
          after ?? '',
        ));
        const state = opened(after) === key && !text.equals(fs.readFileSync(file)) ? 'new' : 'old';
        if (state === 'old') assert.equal(opened(before), key, `killed at step ${step}`);
        found.add(`${state} ${status}`);
      }
      assert.deepEqual([...found], ['old null', 'new null', 'new 0']);
      const left = fs
        .readdirSync(desk.home)
        .filter((name) => fs.statSync(join(desk.home, name)).size > 0);
      assert.deepEqual(left.sort(), ['device.json', 'device_ed25519']);
    });
  }
});
