/** `wn schedule` after the user has edited its line in the crontab. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { sharedClock } from '../commands/clock.js';
import { workspaceOfOne, type Machine } from '../commands/machine.js';
import { needs } from '../support/needs.js';

const TIMES = /^(\S+ ){5}/;
const MARK = / # wn-schedule:.*/;
const ABOVE = 'MAILTO=me\n';
const BELOW = 'MAILTO=other\n0 8 * * * wn -C /other schedule run\n';

const prefixed = (text: string) => (line: string) => line.replace(TIMES, `$&${text}`);
const suffixed = (text: string) => (line: string) => line.replace(MARK, (mark) => text + mark);

/** Each gives the same result whether it comes before or after a change of the schedule. */
const EDITS: Readonly<Record<string, (line: string) => string>> = {
  'a redirection at the end': (line) => `${line} >/dev/null 2>&1`,
  'a redirection before the comment': suffixed(' >> /var/log/wn.log 2>&1'),
  'a redirection without a blank': suffixed('>/dev/null'),
  'only stderr redirected': suffixed(' 2>/dev/null'),
  'a pipe': suffixed(' 2>&1 | logger -t "wn é"'),
  'a ping': suffixed(" && curl -fsS 'https://monitor.example/a?b=$&'"),
  'a flag of its own': suffixed(' --lock-timeout 30s'),
  'a comment of its own': (line) => `${line} # Ann's notes`,
  nice: prefixed('nice -n 19 '),
  'nice after the variables': (line) => line.replace(/WN_HOME=\S+ /, '$&/usr/bin/nice '),
  flock: prefixed('flock -n /tmp/wn.lock timeout 10m '),
  'flock -c': (line) => suffixed("'")(prefixed("flock /tmp/wn.lock -c '")(line)),
  'a subshell': (line) => suffixed('; date) >log')(prefixed('(cd /; ')(line)),
  'a variable': prefixed('WN_LOG=debug '),
  'a flag of Node.js': (line) => line.replace(`${process.execPath} `, '$&--no-warnings '),
  'office hours': (line) => line.replace(TIMES, '*/15  9-17 * * mon-fri '),
  'a redirection in place of the comment': (line) => line.replace(MARK, ' >/dev/null 2>&1'),
};

describe('a line of the crontab that the user has edited', () => {
  let desk: Machine;
  let dispose = (): void => undefined;

  const table = (): string => fs.readFileSync(join(desk.root, 'table'), 'utf8');
  const line = (): string => table().slice(ABOVE.length, -BELOW.length - 1);
  const store = (text: string): void =>
    fs.writeFileSync(join(desk.root, 'table'), `${ABOVE}${text}\n${BELOW}`);
  const schedule = (...flags: string[]) => desk.run('schedule', ...flags);
  const listed = async () => (await desk.ok('schedule', '--list')).items;

  before(function () {
    needs(this, 'a POSIX shell');
  });
  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': 'One.\n' }));
    const [bin, file] = [join(desk.root, 'bin'), join(desk.root, 'table')];
    fs.mkdirSync(bin);
    fs.writeFileSync(file, '');
    const crontab = `#!/bin/sh\n[ "$1" = - ] && exec /bin/cat > '${file}'\nexec /bin/cat '${file}'\n`;
    fs.writeFileSync(join(bin, 'crontab'), crontab, { mode: 0o755 });
    Object.assign(desk.env, { PATH: bin, XDG_CONFIG_HOME: join(desk.root, 'config') });
    await desk.ok('schedule', '--using', 'cron');
    store(table().trimEnd());
  });
  afterEach(() => dispose());

  for (const [name, edit] of Object.entries(EDITS))
    it(`is shown, changed and removed with ${name}`, async () => {
      const plain = line();
      await schedule('--commit', '--jitter', '1m');
      const changed = line();
      store(edit(plain));
      assert.notEqual(line(), plain);
      const [{ every, jitter, here, active, commit }, ...others] = await listed();
      assert.deepEqual([every, jitter, here, active, commit], ['15m', '90s', true, true, false]);
      assert.deepEqual(others, []);
      assert.doesNotMatch(await desk.text('status', '--check'), /schedule/);

      assert.match((await schedule('--commit', '--jitter', '1m')).notices, /kept your changes/);
      assert.equal(table(), `${ABOVE}${edit(changed)}\n${BELOW}`);

      assert.ok((await schedule('--remove')).notices.includes(edit(changed)));
      assert.equal(table(), ABOVE + BELOW);
    });

  it('says nothing about a line that has only lost its comment, or is of an earlier version', async () => {
    const plain = line();
    for (const old of [plain.replace(MARK, ''), plain.replace('/usr/bin/env ', '')]) {
      store(old);
      assert.equal((await listed())[0].every, '15m');
      assert.doesNotMatch((await schedule()).notices, /change/);
      assert.equal(line().replace(MARK, ''), plain.replace(MARK, ''));
    }
    assert.equal((await schedule('--remove')).notices, '');
  });

  it('says that a redirection after the comment has no effect', async () => {
    store(`${line()} >/dev/null 2>&1`);
    assert.match((await schedule()).notices, />\/dev\/null 2>&1 has no effect/);
  });

  it('shows the user’s times, and says when a new interval replaces them', async () => {
    store(prefixed('nice ')(line()).replace(TIMES, '@daily '));
    const [{ every, times }] = await listed();
    assert.deepEqual([every, times], ['1d', '@daily']);
    assert.match(await desk.onTerminal('schedule', '--list'), /at your times \(@daily\)/);
    assert.match((await schedule('--every', '1h')).notices, /replaces your times @daily/);
    assert.match(line(), /^\d+ \* \* \* \* nice /);
  });

  it('counts missed runs by the user’s times', async () => {
    const hasStopped = async (hours: number): Promise<boolean> => {
      sharedClock(desk).aheadMs = hours * 3_600_000;
      return /should sync/.test(await desk.text('status'));
    };
    const hour = (new Date().getHours() + 12) % 24;
    store(line().replace(TIMES, `*/15 ${hour} * * * `));
    assert.deepEqual([await hasStopped(9), await hasStopped(15)], [false, true]);
  });

  it('prints a line whose changes it can’t keep', async () => {
    const plain = line();
    const rewritten = plain.replace(/^((\S+ ){5}).*( # )/, '$1~/bin/my-sync$3');
    store(rewritten);
    assert.ok((await schedule()).notices.includes(`which was: ${rewritten}`));
    assert.equal(line(), plain);
  });

  it('prints the line when another scheduler takes over', async () => {
    fs.writeFileSync(join(desk.root, 'bin/systemctl'), '#!/bin/sh\n', { mode: 0o755 });
    store(suffixed(' && backup')(line()));
    assert.match((await schedule('--using', 'systemd')).notices, /which was: .* && backup/);
    assert.equal(table(), ABOVE + BELOW);
  });

  it('prefers the line that runs to a copy in a comment, and leaves a copy for another folder', async () => {
    const plain = line();
    const other = plain.replace(` -C ${desk.folder} `, ' -C /elsewhere ').replace(MARK, '');
    store([`# ${plain}`, prefixed('nice ')(plain), other].join('\n'));
    assert.equal((await listed())[0].active, true);
    assert.match((await schedule()).notices, /removed a second line of this schedule: # /);
    assert.equal(line(), `${prefixed('nice ')(plain)}\n${other}`);
  });

  it('knows its folder by a path that begins with ~', async () => {
    desk.env['HOME'] = desk.root;
    store(line().replace(` -C ${desk.root}/`, ' -C ~/'));
    assert.equal((await listed())[0].here, true);
  });
});
