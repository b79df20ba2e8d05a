/** The files, variables and exit code of compiled modules, from the submission to the result. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { JOB_SOURCE_BYTES_MAX } from '../../src/jobs/model/limits.js';
import { MODULE_FILES_BYTES_MAX } from '../../src/jobs/engine/limits.js';
import { Machine, workspaceOfOne } from '../commands/machine.js';
import { appendingModule, moduleOf } from '../engine/modules.js';
import { Seeded, SimRng } from '../sim/random.js';

describe('a job with a compiled module', function () {
  let desk: Machine;
  let dispose = (): void => undefined;

  const submit = (name: string, ...words: readonly string[]) =>
    desk.ok('job', 'submit', '--name', name, ...words);
  /** The second round is for the jobs that wait for others. */
  const work = async (): Promise<void> => {
    for (let round = 0; round < 2; round++) await desk.ok('worker', '--once', '--slots', '8');
  };
  const field = (name: string, key: string): string | undefined =>
    new RegExp(`^${key}: (.*)$`, 'm').exec(desk.read(`jobs/${name}.md`))?.[1];

  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.txt': 'a', '.wnignore': '.env\n' }));
    desk.write('append.wasm', await appendingModule());
    desk.write('.env', 'KEY=secret');
  });
  afterEach(() => dispose());

  it('gets its variables and the named files, and its own files are committed', async () => {
    const photo = Buffer.from(new SimRng(new Seeded(1)).bytes(4_500_000));
    desk.write('in/photo.raw', photo);
    desk.write('sub/b.txt', 'b');
    fs.mkdirSync(join(desk.folder, 'out'));
    const printEnv = `(drop (call $env_sizes (i32.const 16) (i32.const 20)))
      (drop (call $env (i32.const 32) (i32.const 8192)))
      (call $print (i32.const 8192) (i32.sub (i32.load (i32.const 20)) (i32.const 1)))`;
    desk.write('env.wasm', await moduleOf(printEnv));
    desk.write('fail.wasm', await appendingModule('(call $exit (i32.const 33))'));
    await submit('photo', 'append.wasm', 'in/photo.raw', 'out/copy.raw');
    desk.write('in/photo.raw', 'edited after the submission');
    await submit('env', 'env.wasm', '--env', 'MODE=größe');
    await submit('fail', 'fail.wasm', 'a.txt', 'half.txt');
    await submit('first', 'append.wasm', 'a.txt', 'mid.txt');
    await submit('second', 'append.wasm', 'mid.txt', 'end.txt', '--after', 'first');
    await submit('sub', '-C', 'sub', '../append.wasm', 'b.txt', 'b.txt');
    await submit('self', 'append.wasm', 'append.wasm', 'self.bin');
    await work();
    assert.equal(field('self', 'state'), 'succeeded');
    const copy = fs.readFileSync(join(desk.folder, 'out/copy.raw'));
    assert.ok(copy.equals(Buffer.concat([photo, Buffer.from('!')])));
    assert.equal(await desk.text('job', 'logs', 'photo'), 'wn: committed out/copy.raw\n');
    assert.equal(await desk.text('job', 'logs', 'env'), 'MODE=größe\n');
    assert.deepEqual([field('fail', 'exit'), desk.has('half.txt')], ['33', false]);
    assert.match(await desk.text('job', 'logs', 'fail'), /not kept.*half\.txt/);
    assert.deepEqual([desk.read('end.txt'), desk.read('sub/b.txt')], ['a!!', 'b!']);
    assert.doesNotMatch(await desk.text('status'), /copy\.raw|mid\.txt|end\.txt|b\.txt/);
  });

  it('gets its files from a script, and writes none if a commit refuses one', async () => {
    const writeMore = `(drop (call $open_argument (i32.const 3) (i32.const 9)))
      (drop (call $open_argument (i32.const 4) (i32.const 9)))`;
    desk.write('three.wasm', await appendingModule(writeMore));
    await desk.ok('commit');
    await desk.ok('new', 'owned.md', '--set', 'status=todo', '--strong');
    const owned = desk.read('owned.md');
    desk.write(
      'parent.js',
      `export default (job) => job.submit(['append.wasm', 'a.txt', 'b.txt'], { after: [] });`,
    );
    await submit('three', 'three.wasm', 'a.txt', 'a.txt', 'new.txt', 'owned.md');
    await submit('parent', 'parent.js');
    await work();
    assert.match(field('three', 'reason') ?? '', /owned\.md can’t be kept: only strong commits/);
    assert.deepEqual(
      [desk.read('a.txt'), desk.has('new.txt'), desk.read('owned.md'), desk.read('b.txt')],
      ['a', false, owned, 'a!'],
    );
  });

  it('fails if it computes beyond its time-out, or if its module was deleted', async () => {
    desk.write('loop.wasm', await moduleOf('(loop $again (br $again))'));
    await submit('loop', 'loop.wasm', '--timeout', '500ms');
    await submit('gone', 'loop.wasm');
    await desk.ok('rm', 'jobs/gone.wasm');
    await desk.ok('worker', '--once', '--slots', '2');
    assert.deepEqual(
      ['loop', 'gone'].map((name) => [field(name, 'state'), field(name, 'reason')]),
      [
        ['failed', 'it took too long'],
        ['failed', 'jobs/gone.wasm was deleted'],
      ],
    );
  });

  it('fails instead of writing where it may not, or over the work of others', async () => {
    desk.write('shared/note.txt', 'note');
    await desk.ok('new', 'jobs/', '--strong');
    await desk.ok('commit');
    const guest = new Machine(desk.root, 'guest');
    const ticket = join(desk.root, 'ticket');
    for (const path of ['jobs/', 'shared/']) {
      const rights = ['--act', 'write,strong,execute', '--path', path];
      await desk.ok('invite', ...rights, '--via', desk.folder, '--out', ticket);
      await guest.ok('join', ticket, guest.folder);
      fs.rmSync(ticket);
    }
    guest.write('shared/append.wasm', await appendingModule());
    const asGuest = (name: string, ...words: readonly string[]) =>
      guest.ok('job', 'submit', '--name', name, 'shared/append.wasm', ...words);
    await asGuest('inside', 'shared/note.txt', 'shared/copy.txt');
    await asGuest('outside', 'shared/note.txt', 'a.txt');
    await asGuest('secret', '.env', 'shared/env.txt', '--after', 'inside');
    await guest.ok('sync');
    await submit('job', 'append.wasm', 'a.txt', 'jobs/inside.md');
    await submit('draft', 'append.wasm', 'a.txt', 'draft.txt');
    await submit('edit', 'append.wasm', 'a.txt', 'a.txt');
    desk.write('a.txt', 'newer');
    await desk.ok('commit');
    desk.write('draft.txt', 'not committed');
    await work();
    assert.equal(desk.read('shared/copy.txt'), 'note!');
    assert.equal(field('secret', 'exit'), '44');
    assert.match(field('outside', 'reason') ?? '', /a\.txt .* its submitter may not write it/);
    assert.match(field('job', 'reason') ?? '', /may not write in jobs/);
    assert.match(field('draft', 'reason') ?? '', /isn’t committed/);
    assert.match(field('edit', 'reason') ?? '', /changed it after the submission/);
    assert.deepEqual([desk.read('a.txt'), desk.read('draft.txt')], ['newer', 'not committed']);
  });

  it('gets an ignored file that it names, with a notice', async () => {
    desk.write('.gitignore', 'build/\n');
    desk.write('build/in.txt', 'built');
    const { notices } = await desk.run('job', 'submit', 'append.wasm', 'build/in.txt', 'out.txt');
    assert.match(notices, /build\/in\.txt is ignored, but every member can read it/);
    await desk.ok('worker', '--once');
    assert.equal(desk.read('out.txt'), 'built!');
  });

  it('gets no private file or edit with a folder that it names', async () => {
    desk.write('in/.gitignore', 'kept.txt\n');
    desk.write('in/own.txt', 'the committed version');
    await desk.ok('commit');
    desk.write('.wnignore', '.env\nown.txt\n');
    desk.write('in/own.txt', 'a private edit');
    desk.write('in/kept.txt', 'a private file');
    await desk.ok('rm', 'in/.gitignore');
    // Large inputs go into a file of their own, uncompressed.
    desk.write('in/large.txt', 'x'.repeat(JOB_SOURCE_BYTES_MAX));
    await submit('folder', 'append.wasm', 'a.txt', 'out.txt', 'in');
    const sent = desk.read('jobs/folder.in');
    assert.match(sent, /the committed version/);
    assert.doesNotMatch(sent, /a private/);
  });

  it('is refused with a file that it may not or could not get', async () => {
    desk.write('sub/huge.raw', '');
    fs.truncateSync(join(desk.folder, 'sub/huge.raw'), MODULE_FILES_BYTES_MAX + 1);
    for (const [line, message] of [
      ['append.wasm .env', /\.env looks like/],
      ['append.wasm -- --in=.env', /\.env looks like/],
      ['-C sub ../append.wasm ../a.txt', /sees only the current folder/],
      ['append.wasm sub', /too large for a module/],
    ] as const) {
      const { failure } = await desk.run('job', 'submit', ...line.split(' '));
      assert.match(failure?.message ?? '', message, line);
    }
    assert.ok(!desk.has('jobs'));
  });
});
