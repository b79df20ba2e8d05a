/** Only a choice, or an edit of that very place, ends a conflict. Ann and Ben edit a list of steps. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { splitWords } from '../../src/core/text/shellWords.js';
import { shareFolder } from '../world/folders/devices.js';
import { inWorld } from '../world/load.js';
import type { SimMachine } from '../world/world.js';

const STEPS = [...'abcdefghijk'].map((step) => `step_${step}: old\n\n`).join('');

function withPair(test: (ann: SimMachine, ben: SimMachine) => Promise<void>): Promise<void> {
  return inWorld(async (world) => {
    const [ann, ben] = [world.machine('desk'), world.machine('ben')];
    await shareFolder(world, 'folder', [ben]);
    await test(ann, ben);
  });
}

function change(who: SimMachine, path: string, steps: string, to = who.name): void {
  who.write(path, who.read(path).replace(new RegExp(`(step_[${steps}]): .*`, 'g'), `$1: ${to}`));
}

async function commit(who: SimMachine, path: string, steps: string, to?: string): Promise<void> {
  change(who, path, steps, to);
  await who.ok('commit', '-m', steps, path);
  await who.world.advance(1_000);
}

/** Such as `a=ben i=desk`. */
function changedSteps(who: SimMachine, path: string): string {
  const found = [...who.read(path).matchAll(/step_(\w): (?!old)(\w+)/g)];
  return found.map(([, step, name]) => `${step}=${name}`).join(' ');
}

async function start(ann, ben, path: string, isReleased: boolean, text = STEPS): Promise<void> {
  ann.write(path, text);
  await ann.ok('commit', ...(isReleased ? ['--strong'] : []), path);
  if (isReleased) await ann.ok('strong', 'release', path);
  await ben.run('sync');
}

/** Both change the step a. The file shows Ann's version, and Ben has also changed `bens`. */
async function clash(ann, ben, path: string, bens = ''): Promise<void> {
  await commit(ben, path, `a${bens}`);
  await commit(ann, path, 'aeg');
  await ben.run('sync');
  await ann.run('commit');
}

/** Checks that the command changes nothing, and returns its hint. */
async function refusal(who: SimMachine, exit: number, ...argv: string[]): Promise<string> {
  const state = async () => [await who.ok('conflicts'), await who.ok('log', '-n', '1')];
  const before = await state();
  const ending = await who.run(...argv);
  assert.equal(ending.exit, exit, argv.join(' '));
  assert.deepEqual(await state(), before);
  return ending.failure!.hint!;
}

async function follow(who: SimMachine, hint: string, purpose: string): Promise<void> {
  const [, line] = new RegExp(`${purpose}: wn ([^;]*)`).exec(hint) ?? assert.fail(hint);
  await who.ok(...splitWords(line!));
}

for (const form of ['ordinary', 'released']) {
  const isReleased = form === 'released';

  describe(`a strong commit of a text with a conflict: ${form}`, () => {
    it('is refused for another line, until the conflict is resolved', () =>
      withPair(async (ann, ben) => {
        for (const [path, purpose, wanted] of [
          ['plan.md', 'to take the other', 'a=ben c=ben e=desk g=desk i=desk'],
          ['run.sh', 'file’s version', 'a=desk c=ben e=desk g=desk i=desk'],
        ] as const) {
          await start(ann, ben, path, isReleased);
          await clash(ann, ben, path, 'c');
          change(ann, path, 'i');
          await refusal(ann, 14, 'commit', '--strong', '--force', path);
          await follow(ann, await refusal(ann, 14, 'commit', '--strong', path), purpose);
          await ann.ok('commit', '--strong', path);
          await ben.ok('sync');
          assert.equal(changedSteps(ben, path), wanted);
        }
      }));

    it('goes through for that very place, but not over changes that wait', () =>
      withPair(async (ann, ben) => {
        for (const path of ['alone.sh', 'waits.sh']) await start(ann, ben, path, isReleased);
        await clash(ann, ben, 'alone.sh');
        change(ann, 'alone.sh', 'a', 'both');
        await ann.ok('commit', '--strong', 'alone.sh');
        await clash(ann, ben, 'waits.sh', 'c');
        change(ann, 'waits.sh', 'a', 'both');
        const hint = await refusal(ann, 14, 'commit', '--strong', 'waits.sh');
        await follow(ann, hint, 'file’s version');
        await ann.ok('commit', '--strong', 'waits.sh');
        assert.equal(changedSteps(ann, 'waits.sh'), 'a=both c=ben e=desk g=desk');
        assert.equal((await ann.ok('conflicts')).total, 0);
      }));

    it('lets a field through, but no saved edit and no restore', () =>
      withPair(async (ann, ben) => {
        await start(ann, ben, 'task.md', isReleased, `---\nstatus: todo\n---\n${STEPS}`);
        await ann.ok('tag', 'start');
        await clash(ann, ben, 'task.md');
        await ann.ok('set', 'task.md', 'status=doing', '--strong');
        ann.write('task.md', ann.read('task.md').replace('doing', 'done'));
        await ann.ok('commit', '--strong', 'task.md');
        assert.equal((await ann.ok('conflicts')).total, 1);
        const restore = ['restore', 'task.md', '--at', 'start', '--strong'];
        await follow(ann, await refusal(ann, 14, ...restore), 'file’s version');
        await ann.ok(...restore);
        assert.equal(changedSteps(ann, 'task.md'), '');

        await start(ann, ben, 'saved.md', isReleased);
        await clash(ann, ben, 'saved.md');
        change(ann, 'saved.md', 'i');
        await ann.run('schedule', 'run', '--commit');
        const hint = await refusal(ann, 14, 'commit', '--strong', 'saved.md');
        await follow(ann, hint, 'to take the other');
        await ann.ok('commit', '--strong', 'saved.md');
        assert.equal(changedSteps(ann, 'saved.md'), 'a=ben e=desk g=desk i=desk');
      }));
  });

  describe(`an edit that is taken back: ${form}`, () => {
    it('leaves a colleague’s edit of another line in the file', () =>
      withPair(async (ann, ben) => {
        const ways = {
          'undo.yaml': () => ann.ok('undo'),
          'typed.md': () => commit(ann, 'typed.md', 'k', 'old'),
          'restore.sh': (at: string) => ann.ok('restore', 'restore.sh', '--at', at),
        };
        for (const [path, takeBack] of Object.entries(ways)) {
          await start(ann, ben, path, isReleased);
          const tag = path.replace('.', '-');
          await ann.ok('tag', tag);
          await commit(ben, path, 'a');
          await commit(ann, path, 'k');
          await takeBack(tag);
          await ben.ok('sync');
          for (const who of [ann, ben]) assert.equal(changedSteps(who, path), 'a=ben', path);
          assert.equal((await ben.ok('conflicts')).total, 0, path);
        }
      }));
  });
}

describe('a strong commit of a content that is stored whole', () => {
  it('is refused for a long text, unless it edits the place', () =>
    withPair(async (ann, ben) => {
      const rest = Array.from({ length: 8_000 }, (_, n) => `line ${n} of a long appendix\n`);
      await start(ann, ben, 'long.txt', false, STEPS + rest.join(''));
      await clash(ann, ben, 'long.txt');
      change(ann, 'long.txt', 'i');
      await refusal(ann, 14, 'commit', '--strong', 'long.txt');
      change(ann, 'long.txt', 'a', 'both');
      await ann.ok('commit', '--strong', 'long.txt');
    }));

  it('is refused for a text in UTF-16, and goes through for an image', () =>
    withPair(async (ann, ben) => {
      const wide = (name: string) => Buffer.from(`\uFEFF${STEPS.replace('old', name)}`, 'utf16le');
      for (const [who, name] of [
        [ann, 'old'],
        [ben, 'ben'],
        [ann, 'ann'],
      ] as const) {
        who.write('wide.txt', wide(name));
        who.write('logo.png', `\0${name}`);
        await who.ok('commit');
        if (name !== 'ben') await ben.run('sync');
      }
      await ann.run('commit');
      const shown = readFileSync(join(ann.folder, 'wide.txt'));
      ann.write('wide.txt', Buffer.concat([shown, Buffer.from('more\n', 'utf16le')]));
      await refusal(ann, 14, 'commit', '--strong', 'wide.txt');
      ann.write('logo.png', '\0new');
      await ann.ok('commit', '--strong', 'logo.png');
    }));
});

describe('changes that only wait', () => {
  it('stop a strong commit, and only their author may answer mine or theirs', () =>
    withPair(async (ann, ben) => {
      for (const path of ['bin/a.sh', 'bin/b.sh', 'bin/c.sh']) {
        await start(ann, ben, path, false);
        await clash(ann, ben, path, 'c');
        await commit(ann, path, 'a', 'both');
      }
      await ben.run('sync');
      await ben.ok('conflicts', 'bin/c.sh', '--resolve', 'mine');
      assert.match(changedSteps(ben, 'bin/c.sh'), /c=ben/);
      await ben.run('sync');
      await ann.run('commit');

      for (const word of ['theirs', 'ours'])
        await refusal(ann, 1, 'conflicts', '.', '--resolve', word);
      const hint = await refusal(ann, 1, 'conflicts', 'bin/a.sh', '--resolve', 'mine');
      await follow(ann, hint, 'to drop them');
      assert.equal(changedSteps(ann, 'bin/a.sh'), 'a=both e=desk g=desk');

      change(ann, 'bin/b.sh', 'i');
      await follow(ann, await refusal(ann, 14, 'commit', '--strong', 'bin'), 'to take them');
      await ann.ok('commit', '--strong', 'bin');
      assert.equal(changedSteps(ann, 'bin/b.sh'), 'a=both c=ben e=desk g=desk i=desk');
    }));

  it('stay undisputed in a released text that is edited and undone', () =>
    withPair(async (ann, ben) => {
      await start(ann, ben, 'run.sh', false);
      await commit(ben, 'run.sh', 'c');
      change(ann, 'run.sh', 'a');
      await ann.ok('commit', '--strong', 'run.sh');
      await ann.ok('strong', 'release', 'run.sh');
      await ben.run('sync');
      await commit(ann, 'run.sh', 'k');
      await ann.ok('undo');
      const hint = await refusal(ann, 1, 'conflicts', 'run.sh', '--resolve', 'mine');
      await follow(ann, hint, 'to take them');
      assert.equal(changedSteps(ann, 'run.sh'), 'a=desk c=ben');
    }));
});
