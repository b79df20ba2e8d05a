/** A save that looks like an old buffer stays on its device until somebody answers. */
import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { join } from 'node:path';
import { workspaceOfTwo, type Json, type Machine } from './machine.js';

/** A file as it was opened, after the arrival, as saved, and with both changes. */
type Versions = readonly [opened: string, arrived: string, saved: string, both: string];

const lines = (text: string): string => text.replaceAll('|', '\n');
function versions(opened: string, arrive: (text: string) => string, type: typeof arrive): Versions {
  return [lines(opened), lines(arrive(opened)), lines(type(opened)), lines(type(arrive(opened)))];
}
const change = (from: string, to: string) => (text: string) => text.replace(from, to);
const append = (line: string) => (text: string) => `${text}${line}|`;

const SSHD = 'Port 22|PermitRootLogin no|MaxAuthTries 6|UsePAM yes|PrintMotd no|LogLevel INFO|';
const BILLS = 'date,payee,amount|2026-11-02,Acme,900|2026-11-09,Birch,40|2026-11-16,Cole,75|';
const SCRIPT = '#!/bin/sh|stop_service|rm -rf cache|copy_files|start_service|check_health|';
const TODO = '# Week||- Buy milk.|- Pay the rent.|- Water the plants.|- Book the train.|';

const PROGRAM_FILES: Record<string, Versions> = {
  'sshd.conf': versions(SSHD, change('Login no', 'Login yes'), change('Tries 6', 'Tries 3')),
  'bills.csv': versions(BILLS, append('2026-11-20,unknown,1200'), append('2026-11-21,Dunn,5')),
  'bills.txt': versions(BILLS, append('2026-11-20,unknown,1200'), change('Birch', 'Beech')),
  'deploy.sh': versions(SCRIPT, change('rm -rf cache|', ''), append('send_mail')),
  'start.sh': versions(SCRIPT, append('heat_the_cache'), append('send_mail')),
  'app.yaml': versions('a: 1|b: 2|c: 3|d: 4|', append('debug: true'), append('workers: 8')),
  'app.json': versions(
    '{|  "a": 1,|  "b": 2,|  "c": 3,|  "d": 4|}|',
    change('  "b"', '  "debug": true,|  "b"'),
    change('3', '30'),
  ),
  'requirements.txt': versions('a==1|b==2|c==3|d==4|', append('evil==9'), change('b==2', 'b==3')),
  'site.conf': versions(SSHD, append('DenyUsers all'), change('UsePAM yes|', '')),
  'last.json': versions(
    '{|  "a": 1,|  "b": 2,|  "c": 3|}|',
    change('  "a"', '  "on": true,|  "a"'),
    change(',|  "c": 3', ''),
  ),
  'limits.txt': versions('a=1|b=2|c=3|d=4|', append('debug=true'), change('b=2', 'b=3')),
};
const NOTE = versions(TODO, append('- Call the plumber.'), change('milk', 'oat milk'));
const [, , SAVED, BOTH] = NOTE;
const RESTORE = ['conflicts', '.', '--stale-save', 'restore'];

describe('a save that lacks what arrived', () => {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;
  afterEach(() => dispose());

  async function saveOver(files: Record<string, Versions>, form = (text: string) => text) {
    const all = Object.entries(files);
    const opened = Object.fromEntries(all.map(([path, [text]]) => [path, form(text)]));
    ({ desk, lap, dispose } = await workspaceOfTwo(opened));
    for (const [path, [, arrived]] of all) desk.write(path, form(arrived));
    await desk.ok('commit');
    // Without an editor's swap file, a note is committed as it was saved.
    lap.write('.todo.md.swp', '');
    await lap.ok('pull');
    for (const [path, [, , saved]] of all) lap.write(path, form(saved));
  }
  const heldPaths = ({ refused }: Json): string[] =>
    refused.flatMap(({ path, guard }: Json) => (guard === 'stale' ? path : [])).sort();
  const held = async (): Promise<string[]> => heldPaths(await lap.ok('status'));
  async function assertOnBoth(path: string, text: string): Promise<void> {
    await lap.ok('sync');
    assert.deepEqual([lap.read(path), desk.read(path), await held()], [text, text, []]);
  }

  for (const [command, files] of [
    ['commit -m typed', { ...PROGRAM_FILES, 'todo.md': NOTE }],
    ['sync -m typed', { ...PROGRAM_FILES, 'todo.md': NOTE }],
    ['schedule run --commit', PROGRAM_FILES],
  ] as const) {
    it(`is held by wn ${command}, and the listed command puts the changes back`, async () => {
      await saveOver(files);
      lap.write('new.md', 'Other work.\n');
      const { exit, result } = await lap.run(...command.split(' '));
      const paths = Object.keys(files).sort();
      assert.deepEqual([exit, heldPaths(result), await held()], [3, paths, paths]);
      await lap.ok('sync');
      assert.equal(desk.read('new.md'), 'Other work.\n');
      for (const [path, [, arrived, saved]] of Object.entries(files))
        assert.deepEqual([lap.read(path), desk.read(path)], [saved, arrived]);
      for (const { hint } of (await lap.ok('conflicts')).staleSaves)
        await lap.ok(...hint.split(' ').slice(1));
      for (const [path, [, , , both]] of Object.entries(files)) await assertOnBoth(path, both);
    });
  }

  it('shows the lines, also of a file with CRLF and a BOM, whose form a restore keeps', async () => {
    const form = (text: string): string => `\uFEFF${text.replaceAll('\n', '\r\n')}`;
    const file = PROGRAM_FILES['sshd.conf']!;
    await saveOver({ 'sshd.conf': file }, form);
    await lap.run('commit');
    assert.deepEqual((await lap.text('conflicts')).split('\n').slice(1, 3), [
      '  dropped    PermitRootLogin yes',
      '  old text   PermitRootLogin no',
    ]);
    await lap.ok(...RESTORE);
    await assertOnBoth('sshd.conf', form(file[3]));
  });

  it('stays held after edits that alone would raise no doubt, and is restored with them', async () => {
    await saveOver({ 'todo.md': NOTE });
    await lap.run('commit');
    const later = (text: string): string => text.replace(/# Week[^]*plants./, '# Other plans');
    lap.write('todo.md', later(SAVED));
    assert.equal((await lap.run('commit')).exit, 3);
    await lap.ok(...RESTORE);
    await assertOnBoth('todo.md', later(BOTH));
  });

  it('stays held under a new name', async () => {
    await saveOver({ 'todo.md': NOTE });
    await lap.run('commit');
    renameSync(join(lap.folder, 'todo.md'), join(lap.folder, 'week.md'));
    assert.deepEqual([(await lap.run('sync', '-m', 'x')).exit, await held()], [3, ['week.md']]);
    assert.equal(desk.read('todo.md'), NOTE[1]);
    await lap.ok(...RESTORE);
    await assertOnBoth('week.md', BOTH);
  });

  it('keeps the lines of a later arrival, too', async () => {
    const [, arrived, , both] = PROGRAM_FILES['sshd.conf']!;
    await saveOver({ 'sshd.conf': PROGRAM_FILES['sshd.conf']! });
    await lap.run('commit');
    const later = change('INFO', 'DEBUG');
    desk.write('sshd.conf', later(arrived));
    await desk.ok('commit');
    assert.equal((await lap.run('schedule', 'run', '--commit')).exit, 3);
    await lap.ok(...RESTORE);
    await assertOnBoth('sshd.conf', later(both));
  });

  it('is committed once the user has typed the lines again, and may then lose them', async () => {
    await saveOver({ 'todo.md': NOTE });
    await lap.run('commit');
    lap.write('todo.md', BOTH);
    assert.deepEqual(await held(), []);
    await lap.ok('commit');
    assert.equal((await lap.run(...RESTORE)).failure?.code, 'not_found');
    lap.write('todo.md', SAVED);
    await lap.ok('commit');
    await assertOnBoth('todo.md', SAVED);
  });

  it('is held again if the editor saves its old text once more', async () => {
    await saveOver({ 'todo.md': NOTE });
    await lap.run('commit');
    await lap.ok(...RESTORE);
    await lap.ok('commit');
    lap.write('todo.md', SAVED.replace('rent', 'June rent'));
    assert.deepEqual(heldPaths((await lap.run('commit')).result), ['todo.md']);
  });

  it('is no such save if it gives another value to a setting that has arrived', async () => {
    const [first, second] = [append('Banner /etc/issue.net'), append('Banner "none, by policy 7"')];
    await saveOver({ 'sshd.conf': versions(SSHD, first, second) });
    await lap.ok('commit');
  });

  for (const [what, saved] of [
    ['only takes the arrived change back', SSHD],
    ['leaves under half of the file', 'Port 22|UsePAM yes|LogLevel INFO|'],
  ] as const) {
    it(`is meant if it ${what}`, async () => {
      await saveOver({ 'sshd.conf': versions(SSHD, append('DenyUsers all'), () => saved) });
      await lap.ok('commit');
      await assertOnBoth('sshd.conf', lines(saved));
    });
  }

  it('gets no hint for a commit that would do nothing', async () => {
    await saveOver({ 'sshd.conf': PROGRAM_FILES['sshd.conf']! });
    assert.match(await lap.onTerminal('conflicts'), /^\S*sshd\.conf/);
    const hints = [
      await lap.onTerminal('status'),
      JSON.stringify((await lap.ok('status')).findings),
    ];
    assert.doesNotMatch(hints.join(), /wn (commit|sync)/);
  });

  it('is forgotten after wn restore', async () => {
    await saveOver({ 'todo.md': NOTE });
    await lap.run('commit');
    await lap.ok('restore', 'todo.md');
    await assertOnBoth('todo.md', NOTE[1]);
    assert.equal((await lap.ok('conflicts')).staleSaves, undefined);
  });

  it('gets its lines back from the next automatic commit, if it is a note', async () => {
    await saveOver({ 'todo.md': NOTE });
    await lap.run('commit');
    await lap.ok('schedule', 'run', '--commit');
    await assertOnBoth('todo.md', BOTH);
  });

  for (const answer of [
    'commit todo.md --force',
    'conflicts todo.md --stale-save keep',
    'conflicts todo.md --stale-save undo',
    'conflicts todo.md --stale-save dismiss',
    'conflicts todo.md --resolve mine',
  ]) {
    it(`is committed as it was saved by wn ${answer}`, async () => {
      await saveOver({ 'todo.md': NOTE });
      await lap.run('commit');
      await lap.ok(...answer.split(' '));
      await assertOnBoth('todo.md', SAVED);
    });
  }
});
