/** Where Debian's cron, cronie and BusyBox differ. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { join } from 'node:path';
import { mock } from 'node:test';
import { cronLine, parseCronLine, rewriteCronLine } from '../../src/app/schedule/cronLine.js';
import { CRON_SCHEDULER } from '../../src/app/schedule/crontab.js';
import { removeFolder, tempFolder } from '../conform/tempdir.js';
import { needs } from '../support/needs.js';

const untilPercent = (text: string): string => /^(\\.|[^\\%])*/.exec(text)![0];

/** What each cron passes to the shell. */
const CRONS = {
  Debian: (text: string) => untilPercent(text).replace(/\\([\\%])/g, '$1'),
  cronie: (text: string) =>
    untilPercent(text).replace(/\\./g, (pair) => (pair === '\\%' ? '%' : pair)),
  BusyBox: (text: string) => text.split('#')[0]!,
};

const NAMES = [
  'C#',
  '#1 and #2##',
  '100%',
  '%#\\%\\#',
  'a\\b\\\\c\\\\\\',
  "it's #'\\'%'",
  'ü $HOME `id` "a"; *',
  '# wn-schedule:0123456789abcdef',
  `'"$(printf '\\043')"'`,
];

const planFor = (folder: string) => ({
  id: '00000011aaaaaaaa',
  folder,
  everyMs: 60_000,
  jitterMs: 0,
  words: ['/bin/node', `${folder}/wn.js`, '-C', folder, 'schedule', 'run'],
  env: { WN_HOME: `${folder}/home` },
  log: '/log',
});

describe('a schedule under each kind of cron', () => {
  before(function () {
    needs(this, 'a POSIX shell');
  });

  for (const name of NAMES) {
    it(`gets the folder ${name}, and wn reads the line back`, () => {
      const plan = planFor(`/srv/${name}`);
      const text = cronLine(plan);
      for (const [cron, toShell] of Object.entries(CRONS)) {
        const script = `printf '<%s>' ${toShell(text.replace('* * * * * ', ''))}`;
        const printed = execFileSync('/bin/sh', ['-c', script], { encoding: 'utf8' });
        const words = ['/usr/bin/env', `WN_HOME=${plan.env.WN_HOME}`, ...plan.words];
        assert.equal(printed, words.map((word) => `<${word}>`).join(''), cron);
      }
      const line = parseCronLine(text)!;
      assert.deepEqual([line.id, line.words, line.isEdited], [plan.id, plan.words, false]);
      assert.equal(rewriteCronLine(line, plan), text);
    });
  }

  it('repairs a line in which an earlier version has only quoted a #', () => {
    const plan = planFor('/srv/C#');
    const old = parseCronLine(cronLine(planFor('/srv/C!')).replaceAll('!', '#'))!;
    assert.deepEqual([old.words, old.isEdited], [plan.words, false]);
    assert.equal(rewriteCronLine(old, plan), cronLine(plan));
  });

  it('says that cronie needs a home folder', () => {
    const bin = tempFolder();
    const account = { ...os.userInfo(), homedir: join(bin, 'home') };
    const obstacle = (version: string, table = '') => {
      const script = `#!/bin/sh\n[ "$1" = -V ] && echo '${version}' || echo '${table}'\n`;
      fs.writeFileSync(join(bin, 'crontab'), script, { mode: 0o755 });
      return CRON_SCHEDULER.obstacle!({ PATH: bin })?.message ?? null;
    };
    mock.method(os, 'userInfo', () => account);
    syncBuiltinESMExports();
    try {
      assert.match(obstacle('cronie 1.7.2')!, /your home folder .*home is missing/);
      assert.deepEqual([obstacle(''), obstacle('cronie 1.7.2', 'HOME=/')], [null, null]);
      fs.mkdirSync(account.homedir);
      assert.equal(obstacle('cronie 1.7.2'), null);
    } finally {
      mock.restoreAll();
      syncBuiltinESMExports();
      removeFolder(bin);
    }
  });
});
