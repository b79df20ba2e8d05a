/** Each file here is the test's own, and lies in the test's own mount namespace. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname } from 'node:path';
import type { Context } from '../../../src/app/workspace/context.js';
import { createSandbox, type SandboxOptions } from '../../../src/jobs/worker/sandbox.js';
import { workspaceOfOne } from '../../commands/machine.js';
import { describeInNamespace } from '../support/describeInNamespace.js';

const ROOT = '/srv/notes';
/** Stands for the folders of the system. */
const SYSTEM = '/usr/local/src';
const KEY = '/srv/ann/.config/wn/device_ed25519';
const ALWAYS = [`${ROOT}/a.md`, `${SYSTEM}/tool`];
const FILES = [
  ...ALWAYS,
  ...[KEY, '/srv/ann/.cargo/tool', '/srv/ann/.config/tool', `${SYSTEM}/passphrase`],
  ...['/srv/salaries/pay.md', '/var/spool/anchor/key', '/run/token'],
];
const READ_EACH = 'for file; do ! grep -qs text "$file" || echo "$file"; done';

describeInNamespace('the files of a confined command', () => {
  const { stdout } = spawnSync('perl', ['-e', 'print syscall(444, 0, 0, 1)']);
  const ownVersion = Math.max(0, Number(String(stdout)));

  // `ip netns exec` has given this process mounts of its own.
  beforeEach(() => {
    for (const folder of ['/run', '/var/spool', '/srv', SYSTEM])
      execFileSync('mount', ['-t', 'tmpfs', 'none', folder]);
    fs.mkdirSync(`${ROOT}/.wn`, { recursive: true });
    for (const file of FILES) {
      fs.mkdirSync(dirname(file), { recursive: true });
      fs.writeFileSync(file, 'text');
    }
  });

  function sandboxWith(options: Partial<SandboxOptions>, root = ROOT) {
    const env = { HOME: '/srv/ann', WN_PASSPHRASE_FILE: `${SYSTEM}/passphrase` };
    const context = { cwd: '/srv', env } as unknown as Context;
    return createSandbox(context, { root, data: `${ROOT}/.wn` }, { network: false, ...options });
  }

  async function readable(options: Partial<SandboxOptions>, files = FILES, root = ROOT) {
    const { wrap } = await sandboxWith(options, root);
    const [program, ...args] = wrap(['sh', '-c', READ_EACH, 'sh', ...files]);
    return String(execFileSync(program!, args)).split('\n').slice(0, -1);
  }

  for (const landlockVersion of new Set([ownVersion, 0]))
    describe(`with version ${landlockVersion} of Landlock`, () => {
      it('are the workspace and the system’s, without the passphrase', async () => {
        assert.deepEqual(await readable({ landlockVersion }), ALWAYS);
      });

      it('include the named folders, also in the home folder, but never the key', async () => {
        const named = async (...folders: string[]) =>
          (await readable({ landlockVersion, readable: folders })).slice(ALWAYS.length);
        assert.deepEqual(await named('ann/.cargo', '/run'), ['/srv/ann/.cargo/tool', '/run/token']);
        assert.deepEqual(await named(dirname(KEY), '/srv/ann/.config'), ['/srv/ann/.config/tool']);
        assert.deepEqual(await named('/srv'), ['/srv/salaries/pay.md']);
        assert.deepEqual(await named('/'), FILES.slice(-3));
      });
    });

  it('include a named link, which shows no key either', async () => {
    for (const link of ['/run/link', `${SYSTEM}/link`]) {
      fs.symlinkSync('/srv/ann/.config', link);
      const files = [`${link}/tool`, `${link}/wn/device_ed25519`, KEY];
      assert.deepEqual(await readable({ readable: [link] }, files), [`${link}/tool`]);
    }
  });

  it('don’t follow a link that replaces a named folder in the workspace', async () => {
    fs.mkdirSync(`${ROOT}/data`);
    const { readFile } = await sandboxWith({ readable: [`${ROOT}/data`] });
    fs.rmdirSync(`${ROOT}/data`);
    fs.symlinkSync('../salaries', `${ROOT}/data`);
    await assert.rejects(readFile(`${ROOT}/data/pay.md`), { code: 'ENOENT' });
  });

  it('lack the key if the workspace is the home folder', async () => {
    const files = [KEY, '/srv/ann/.config/tool'];
    assert.deepEqual(await readable({}, files, '/srv/ann'), ['/srv/ann/.config/tool']);
  });

  it('lack the worker’s variables if a script reads them', async () => {
    const { readFile } = await sandboxWith({});
    const names = String(await readFile('/proc/self/environ')).match(/\w+(?==)/g);
    assert.deepEqual(names?.toSorted(), ['PATH', 'PWD']);
  });

  it('are named by the worker’s flag, are read-only, and have none of wn’s logins', async () => {
    const { desk, dispose } = await workspaceOfOne({});
    try {
      const logins = `AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_SESSION_TOKEN GH_TOKEN WN_TICKET
        WN_PASSPHRASE_COMMAND WN_PASSPHRASE_FILE SSH_AUTH_SOCK GIT_CONFIG_VALUE_0`.split(/\s+/);
      const others = ['AWS_REGION', 'NPM_TOKEN', 'no_proxy'];
      for (const name of [...logins, ...others]) desk.env[name] = 'value';
      desk.env['PATH'] = process.env['PATH']!;
      // The sandbox's first process keeps the variables with which it was started.
      const look = String.raw`cat /srv/salaries/pay.md /run/token; echo; touch /run/x 2>/dev/null
        cat /proc/[0-9]*/environ 2>/dev/null | tr '\0' '\n' | sed -n 's/=value$//p' | LC_ALL=C sort -u`;
      await desk.ok('job', 'submit', '--name', 'look', '--', 'sh', '-c', look);
      const worker = ['worker', '--once', '--sandbox', '--sandbox-read', '/run', '--sandbox-read'];
      assert.equal((await desk.run(...worker, '/srv/none')).failure?.code, 'not_found');
      await desk.ok(...worker, '/srv/salaries');
      const log = await desk.text('job', 'logs', 'look');
      assert.deepEqual(log.trim().split('\n'), ['texttext', ...others]);
      assert.equal(fs.existsSync('/run/x'), false);
    } finally {
      dispose();
    }
  });
});
