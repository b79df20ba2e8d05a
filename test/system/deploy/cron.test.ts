/** The cron file for jobs, run as crontab(5) describes it. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ROOT } from '../../support/program.js';
import { workspaceOfOne } from '../../commands/machine.js';
import { PRODUCT_TEST_MS } from '../../support/device.js';

const TEXT = readFileSync(join(ROOT, 'deploy/cron/wn-jobs'), 'utf8');
/** The commands behind five times and the user. */
const COMMANDS = [...TEXT.matchAll(/^(?:[\d*]+ ){5}wn-worker (.*)$/gm)].map(
  ([, command = '']) => command,
);

describe('deploy/cron', function () {
  this.timeout(PRODUCT_TEST_MS);

  it('submits one job a day, runs it, and prints only errors', async () => {
    const { desk, dispose } = await workspaceOfOne({});
    try {
      const bin = join(desk.root, 'bin');
      mkdirSync(bin);
      symlinkSync(join(ROOT, 'bin/wn.js'), join(bin, 'wn'));
      writeFileSync(join(bin, 'make'), '#!/bin/sh\necho "$@" >> ../made\n', { mode: 0o755 });
      // Otherwise midnight may pass between the two submissions.
      writeFileSync(join(bin, 'date'), '#!/bin/sh\nexec /bin/date -d @0 "$@"\n', { mode: 0o755 });
      const settings = TEXT.replaceAll('/var/lib/wn-worker', desk.home).matchAll(/^(\w+)=(.*)$/gm);
      const users = readFileSync(join(ROOT, 'deploy/systemd/wn.sysusers'), 'utf8');
      const [, home = ''] = /^u wn-worker .* (\S+)$/m.exec(users) ?? [];
      const env = {
        HOME: home.replace('/var/lib/wn-worker', desk.home),
        ...Object.fromEntries([...settings].map(([, name, value]) => [name, value])),
        PATH: `${bin}:${dirname(process.execPath)}:/usr/bin:/bin`,
      };
      const run = (command: string, folder = desk.folder): string => {
        assert.doesNotMatch(command, /[^\\]%/, 'cron ends the command there');
        const line = command.replaceAll('\\%', '%').replaceAll('/srv/notes', folder);
        // cronie gives up if it can't change to HOME.
        const options = { env, cwd: env.HOME, encoding: 'utf8' } as const;
        const { stdout, stderr, error } = spawnSync('/bin/sh', ['-c', line], options);
        assert.ifError(error);
        return stdout + stderr;
      };
      const [submit = '', work = ''] = COMMANDS;
      assert.deepEqual([run(submit), run(submit), run(work), run(work)], ['', '', '', '']);
      assert.equal(readFileSync(join(desk.root, 'made'), 'utf8'), 'report\n');
      assert.match(run(work, bin), /^wn: /);
    } finally {
      dispose();
    }
  });
});
