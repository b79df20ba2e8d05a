/** The scheduler of a machine refuses a job, or is missing. The hints lead to a schedule. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { SCHEDULE_RUN_OVERDUE_MS } from '../../src/core/limits.js';
import { openDiskStorage } from '../../src/node/disk/storage.js';
import { expectFollowed, type Row } from '../commands/followHints.js';
import { type Machine, workspaceOfOne } from '../commands/machine.js';
import { needs } from '../support/needs.js';

/** Keeps the table in a file. No other crontab can be found: it is alone in its PATH. */
const crontab = ({ root, env }: Machine): void => {
  const [bin, table] = [join(root, 'bin'), join(root, 'table')];
  env['PATH'] = bin;
  fs.mkdirSync(bin, { recursive: true });
  const text = `#!/bin/sh\n[ "$1" = - ] && exec /bin/cat > '${table}'\nexec /bin/cat '${table}'\n`;
  fs.writeFileSync(table, '');
  fs.writeFileSync(join(bin, 'crontab'), text, { mode: 0o755 });
};

const SCHEDULE: readonly Row[] = [
  crontab,
  ['schedule --every 1s', /from 1m to 7d/, 'schedule --every 1m'],
  ['schedule --every 15m --jitter 20m', /without --jitter/, 'schedule --every 15m'],
  ['schedule --every 7m', /a part of an hour or a day/, 'schedule --every 15m'],
  ({ root }) =>
    fs.writeFileSync(join(root, 'bin/crontab'), '#!/bin/sh\necho "not allowed" >&2\nexit 1\n'),
  ['schedule', /ask who looks after this machine/, crontab],
];

describe('a hint on a schedule', () => {
  before(function () {
    needs(this, 'a POSIX shell');
  });

  let desk: Machine;
  let dispose = (): void => undefined;

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': 'one\n' }));
  });
  afterEach(() => dispose());

  /** Programs that are alone in their PATH. */
  const programs =
    (texts: Readonly<Record<string, string>>) =>
    ({ root, env }: Machine): void => {
      const bin = (env['PATH'] = join(root, 'bin'));
      env['XDG_CONFIG_HOME'] = join(root, 'config');
      fs.rmSync(bin, { recursive: true, force: true });
      fs.mkdirSync(bin);
      const usual = { systemctl: '#!/bin/sh\n', loginctl: '#!/bin/sh\necho Linger=yes\n' };
      for (const [name, text] of Object.entries({ ...usual, ...texts })) {
        fs.writeFileSync(join(bin, name), text, { mode: 0o755 });
      }
    };

  it('leads to a run by hand where no scheduler is', () =>
    expectFollowed(desk, [
      ({ env, root }) => (env['PATH'] = root),
      ['schedule', /wn -C DIR schedule run --quiet/, '-C . schedule run --quiet'],
    ]));

  it('leads to a line that cron takes', () => expectFollowed(desk, SCHEDULE));

  it('leads to a timer of systemd', async () => {
    const forgets = '#!/bin/sh\n[ "$1" = -l ] || exec /bin/cat > /dev/null\n';
    await expectFollowed(desk, [
      programs({ crontab: forgets }),
      ['schedule', 'failed', /or take a timer: --using systemd/, 'schedule --using systemd'],
      programs({ crontab: '#!/bin/sh\necho "not allowed" >&2\nexit 1\n' }),
      ['schedule', 'failed', /or: --using systemd/, 'schedule --using systemd'],
      ['schedule --list'],
      programs({ crontab: '#!/none\n' }),
      ['schedule', 'failed', /install cron, or: --using systemd/, 'schedule --using systemd'],
      programs({ crontab: forgets }),
      ({ env }) => (env['NODE_EXTRA_CA_CERTS'] = `/${'x'.repeat(1_000)}`),
      ['schedule', 'usage', /take a timer: --using systemd/, 'schedule --using systemd'],
      ({ env }) => delete env['NODE_EXTRA_CA_CERTS'],
      ['clone . "../a\tb"'],
      [
        '-C "../a\tb" schedule --using systemd',
        'usage',
        /rename the folder/,
        ({ root }) => {
          fs.renameSync(join(root, 'a\tb'), join(root, 'ab'));
          return '-C ../ab schedule --using systemd';
        },
      ],
    ]);
    assert.equal((await desk.ok('schedule', '--list')).items[0].using, 'systemd');
    let release: (() => void) | null = null;
    await expectFollowed(desk, [
      async ({ folder }) => {
        release = await openDiskStorage(join(folder, '.wn')).lock('schedule.lock');
        fs.writeFileSync(
          join(folder, '.wn/schedule.begun'),
          `${Date.now() - 2 * SCHEDULE_RUN_OVERDUE_MS}`,
        );
      },
      ['schedule run', 'busy', /if it hangs, end its process/, () => release?.()],
    ]);
  });
});
