/** A commit that the user types holds the bytes on disk, also if they look like an old buffer. */
import assert from 'node:assert/strict';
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
    await lap.ok('pull');
    for (const [path, [, , saved]] of all) lap.write(path, form(saved));
  }
  const listed = async (): Promise<unknown> => (await lap.ok('status')).staleSaves;

  for (const [command, files] of [
    ['commit -m typed', { ...PROGRAM_FILES, 'todo.md': NOTE }],
    ['sync -m typed', { ...PROGRAM_FILES, 'todo.md': NOTE }],
    ['schedule run --commit', PROGRAM_FILES],
  ] as const) {
    it(`stays as it is after wn ${command}, which lists it with a command that restores it`, async () => {
      await saveOver(files);
      const { late, staleSaves } = await lap.ok(...command.split(' '));
      await lap.ok('sync');
      for (const [path, [, , saved]] of Object.entries(files))
        assert.deepEqual([lap.read(path), desk.read(path)], [saved, saved]);
      assert.equal(late, undefined);
      assert.deepEqual(staleSaves.map(({ path }: Json) => path).sort(), Object.keys(files).sort());
      assert.deepEqual((await lap.ok('conflicts')).items, []);
      for (const { hint } of staleSaves) await lap.ok(...hint.split(' ').slice(1));
      await lap.ok('sync');
      for (const [path, [, , , both]] of Object.entries(files))
        assert.deepEqual([lap.read(path), desk.read(path)], [both, both]);
      assert.equal(await listed(), undefined);
    });
  }

  it('shows the lines, also of a file with CRLF and a BOM, whose form a restore keeps', async () => {
    const form = (text: string): string => `\uFEFF${text.replaceAll('\n', '\r\n')}`;
    const file = PROGRAM_FILES['sshd.conf']!;
    await saveOver({ 'sshd.conf': file }, form);
    assert.deepEqual((await lap.text('commit')).split('\n').slice(2, 5), [
      '  dropped    PermitRootLogin yes',
      '  old text   PermitRootLogin no',
      '  to bring the changes back: wn conflicts sshd.conf --stale-save restore',
    ]);
    await lap.ok(...RESTORE);
    assert.equal(lap.read('sshd.conf'), form(file[3]));
  });

  it('is restored with later edits, and listed again if the editor saves once more', async () => {
    await saveOver({ 'todo.md': NOTE });
    await lap.ok('commit');
    const later = change('Week', 'Week 47');
    lap.write('todo.md', later(SAVED));
    await lap.ok(...RESTORE);
    assert.equal(lap.read('todo.md'), later(BOTH));
    lap.write('todo.md', later(SAVED).replace('rent', 'June rent'));
    assert.deepEqual((await lap.ok('commit')).staleSaves[0].removed, ['- Call the plumber.']);
  });

  it('leaves the list once the user has typed the lines again', async () => {
    await saveOver({ 'todo.md': NOTE });
    await lap.ok('commit');
    lap.write('todo.md', BOTH);
    await lap.ok('commit');
    assert.equal(await listed(), undefined);
    assert.equal((await lap.run(...RESTORE)).failure?.code, 'not_found');
  });

  for (const answer of ['undo', 'dismiss']) {
    it(`stays as it was saved after --stale-save ${answer}`, async () => {
      await saveOver({ 'todo.md': NOTE });
      await lap.ok('commit');
      await lap.ok('conflicts', 'todo.md', '--stale-save', answer);
      assert.deepEqual([lap.read('todo.md'), await listed()], [SAVED, undefined]);
    });
  }
});
