/** Honest edits on top of a thief's must not become a mixture when the thief's commits become void. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { inWorld } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';

const BUCKET = 's3://notes/team?endpoint=https://storage';
const HOUR_MS = 3_600_000;
const SINCE = ['--since', '1h ago'];

type Files = Readonly<Record<string, string>>;

async function save(machine: SimMachine, files: Files, verb = 'sync'): Promise<void> {
  for (const [path, text] of Object.entries(files)) machine.write(path, text);
  await machine.ok(verb, '-m', 'edit');
}

/** Desk administers. Lap is stolen two hours after all have `files`. */
async function team(world: SimWorld, files: Files, hasMembers = false) {
  const [desk, lap, eve] = [world.machine('desk'), world.machine('lap'), world.machine('eve')];
  await desk.ok('init', '--no-recovery-key');
  if (hasMembers) {
    await desk.ok('anchors', 'add', (await world.machine('a1').serveAnchor()).address);
    await desk.ok('member', 'init', '--yes');
  } else await desk.ok('remote', 'add', 'origin', BUCKET);
  await save(desk, files);
  for (const machine of [lap, eve]) {
    const ticket = join(world.root, `for-${machine.name}`);
    await desk.ok(
      ...(hasMembers ? ['member', 'add', machine.name] : ['invite', '--expires', '0']),
      '--out',
      ticket,
    );
    await machine.ok('join', ticket, '.');
  }
  await desk.ok('sync');
  world.jump(2 * HOUR_MS);
  return { desk, lap, eve };
}

const config = (port: number, host = 'home'): Files => ({
  'config.yaml': `port: ${port}\nlog: info\nhost: ${host}\n`,
});

function assertFiles(machine: SimMachine, files: Files): void {
  const found = Object.keys(files).map((path) => [path, machine.read(path)]);
  assert.deepEqual(Object.fromEntries(found), files);
}

/** The first text, the thief's, the honest ones after it, and the right one. */
const HISTORIES: Readonly<Record<string, readonly string[]>> = {
  'back.yaml': ['port: 8080\n', 'port: 2222\n', 'port: 8080\n', 'port: 8080\n'],
  'half.yaml': ['a: 10\nb: 10\n', 'a: 66\nb: 66\n', 'a: 10\nb: 66\n', 'a: 10\nb: 10\n'],
  'other.yaml': ['port: 8080\n', 'port: 2222\n', 'port: 9191\n', 'port: 9191\n'],
  'price.md': ['It is 11 euros.\n', 'It is 99 euros.\n', 'It is 11 euros.\n', 'It is 11 euros.\n'],
  'twice.md': ['A\n\nPay 10.\n', 'A\n', 'A\n\nPay 10.\n', 'A\n\nPay 12.\n', 'A\n\nPay 12.\n'],
  'beside.py': ['a = 1\nb = 1\n', 'a = 6\nb = 1\n', 'a = 6\nb = 2\n', 'a = 1\nb = 2\n'],
  'line.conf': [
    'allow ann deny all\n',
    'allow thief deny all\n',
    'allow thief deny none\n',
    'allow ann deny none\n',
  ],
  'after.sh': ['ls\n', 'ls\nevil\n', 'ls\nevil\npwd\n', 'ls\npwd\n'],
  'alone.md': ['Good.\n', 'Bad.\n', 'Good.\n'],
};

function filesOf(pick: (texts: readonly string[]) => string | undefined): Files {
  const picked = Object.entries(HISTORIES).map(([path, texts]) => [path, pick(texts)]);
  return Object.fromEntries(picked.filter(([, text]) => text !== undefined));
}

describe('a revocation of work that others have edited', () => {
  for (const command of ['device revoke', 'member remove']) {
    it(`leaves the honest edits and nothing of the thief’s, with wn ${command}`, () =>
      inWorld(async (world) => {
        const step = (at: number) => filesOf((texts) => texts.slice(0, -1)[at]);
        const { desk, lap, eve } = await team(world, step(0), command === 'member remove');
        await save(lap, step(1));
        await desk.ok('sync');
        for (const at of [2, 3]) await save(desk, step(at), 'commit');
        const revoke = [...command.split(' '), 'lap', ...SINCE];
        const before = await desk.observe();
        const preview = await desk.run(...revoke, '--dry-run');
        assert.match(preview.text, /^would be repaired.*: back.yaml, /m);
        assert.deepEqual(await desk.observe(), before);
        const { repaired, toCheck } = await desk.ok(...revoke);
        assert.deepEqual([preview.result.repaired, preview.result.toCheck], [repaired, toCheck]);
        await eve.ok('sync');
        const right = filesOf((texts) => texts.at(-1));
        for (const machine of [desk, eve]) assertFiles(machine, right);
        assert.deepEqual(repaired, [
          'back.yaml',
          'half.yaml',
          'other.yaml',
          'price.md',
          'twice.md',
        ]);
        assert.deepEqual(toCheck, ['other.yaml']);
      }));
  }

  for (const repair of [
    ['undo', '--author', 'lap', ...SINCE],
    ['restore', 'config.yaml', '--at', '1h ago'],
  ]) {
    it(`takes nothing back twice after wn ${repair[0]}`, () =>
      inWorld(async (world) => {
        const { desk, lap } = await team(world, config(8080));
        await save(lap, config(2222));
        await desk.ok('sync');
        await desk.ok(...repair);
        const said = await desk.text('device', 'revoke', 'lap', ...SINCE, '--with-invited');
        assert.match(said, /^repaired.*: config.yaml$/m);
        assertFiles(desk, config(8080));
      }));
  }

  it('keeps the side that a conflict’s resolution chose, and lets an adoption bring the rest', () =>
    inWorld(async (world) => {
      const { desk, lap } = await team(world, config(8080));
      await save(desk, config(7171), 'commit');
      await world.advance(1_000);
      await save(lap, config(2222, 'away'));
      await desk.run('sync');
      await desk.ok('conflicts', 'config.yaml', '--resolve', 'mine');
      await desk.ok('device', 'revoke', 'lap', ...SINCE);
      assertFiles(desk, config(7171));
      await desk.run('quarantine', 'adopt', '--all');
      assertFiles(desk, config(7171, 'away'));
    }));

  it('is repaired once, by the author of an edit that the revoker lacked', () =>
    inWorld(async (world) => {
      const files = (n: number, m = n) => ({ ...config(n), 'known.yaml': `port: ${m}\n` });
      const { desk, lap, eve } = await team(world, files(8080));
      await save(lap, files(2222));
      await eve.ok('sync');
      await save(eve, files(2222, 8080));
      await save(eve, files(8080), 'commit');
      for (const flags of [['--dry-run'], []]) {
        const { repaired } = await desk.ok('device', 'revoke', 'lap', ...SINCE, ...flags);
        assert.deepEqual(repaired, ['known.yaml']);
      }
      assert.match(await desk.text('status'), /may mix both versions/);
      for (const machine of [eve, desk]) {
        await machine.ok('sync');
        assertFiles(machine, files(8080));
      }
    }));

  it('merges the repairs that two devices make in one file', () =>
    inWorld(async (world) => {
      const { desk, lap, eve } = await team(world, config(8080));
      await save(lap, config(2222, 'away'));
      for (const machine of [desk, eve]) await machine.ok('sync');
      await save(desk, config(8080, 'away'), 'commit');
      await save(eve, config(2222), 'commit');
      await desk.ok('device', 'revoke', 'lap', ...SINCE);
      for (const machine of [eve, desk]) {
        await machine.ok('sync');
        assertFiles(machine, config(8080));
      }
    }));

  it('keeps a correction that isn’t committed yet', () =>
    inWorld(async (world) => {
      const { desk, lap } = await team(world, config(8080));
      await save(lap, config(2222));
      await desk.ok('sync');
      desk.write('config.yaml', config(8080)['config.yaml']!);
      await desk.ok('device', 'revoke', 'lap', ...SINCE);
      await desk.ok('sync');
      assertFiles(desk, config(8080));
    }));
});

describe('an edit of void work that arrives after the revocation', () => {
  const pay = (what: string): Files => ({ 'pay.md': `Intro\n\nPay ${what} today.\n\nEnd\n` });
  const WARNING = /evoked work by lap may be in pay.md, because/;

  /** Eve has the thief's text, and is offline. Desk has revoked, and was told. */
  async function revoked(
    world: SimWorld,
    { hasMembers = false, first = pay('100 to Alice'), bad = pay('900 to Malory') } = {},
  ) {
    const machines = await team(world, first, hasMembers);
    const { desk, lap, eve } = machines;
    await save(lap, bad);
    for (const machine of [eve, desk]) await machine.ok('sync');
    await desk.ok(...(hasMembers ? ['member', 'remove'] : ['device', 'revoke']), 'lap', ...SINCE);
    assert.equal((await desk.ok('schedule', 'run')).takenOut.toCheck, undefined);
    assertFiles(desk, first);
    return machines;
  }

  for (const hasMembers of [false, true]) {
    it(`is reported once in each copy, even with -q, ${hasMembers ? 'with' : 'without'} members`, () =>
      inWorld(async (world) => {
        const { desk, eve } = await revoked(world, { hasMembers });
        await save(eve, pay('900 to Mallory'), 'commit');
        for (const machine of [eve, desk]) {
          assert.match((await machine.run('sync', '-q')).notices, WARNING);
          assertFiles(machine, pay('900 to Mallory'));
          assert.match(await machine.text('status'), WARNING);
          assert.doesNotMatch(await machine.text('status'), /out of your files/);
        }
        await save(desk, pay('100 to Alice'), 'commit');
        for (const machine of [desk, eve])
          assert.equal((await machine.ok('sync')).takenOut, undefined);
        assertFiles(eve, pay('100 to Alice'));
      }));
  }

  it('is reported by a schedule, also after the first warning has ended', () =>
    inWorld(async (world) => {
      const { desk, eve } = await revoked(world);
      await world.advance(15 * 24 * HOUR_MS);
      await save(eve, pay('900 to Mallory'));
      const { takenOut } = await desk.ok('schedule', 'run');
      assert.deepEqual(takenOut, { paths: ['pay.md'], by: ['lap'], toCheck: ['pay.md'] });
      assert.match(desk.notifications.at(-1)!, WARNING);
    }));

  it('is reported under wn up', () =>
    inWorld(async (world) => {
      const { desk, eve } = await revoked(world);
      await desk.serve('up', '--foreground');
      await save(eve, pay('900 to Mallory'));
      await world.until(() => desk.notifications.some((text) => WARNING.test(text)), 600_000);
    }));

  it('is reported if it has changed a field', () =>
    inWorld(async (world) => {
      const to = (name: string): Files => ({ 'pay.md': `---\nto: ${name}\n---\nPay.\n` });
      const { desk, eve } = await revoked(world, { first: to('Alice'), bad: to('Malory') });
      await save(eve, to('Mallory'), 'commit');
      await eve.run('sync');
      assert.deepEqual((await desk.ok('sync')).takenOut.toCheck, ['pay.md']);
    }));

  it('is reported to its author if it isn’t committed yet', () =>
    inWorld(async (world) => {
      const { eve } = await revoked(world);
      eve.write('pay.md', pay('900 to Mallory')['pay.md']!);
      assert.deepEqual((await eve.run('sync')).result.takenOut.toCheck, ['pay.md']);
    }));

  it('isn’t reported for other files, or in a copy that joins later', () =>
    inWorld(async (world) => {
      const { desk, eve } = await revoked(world);
      await save(eve, { 'other.md': 'Other.\n' }, 'commit');
      await eve.ok('push');
      assert.equal((await desk.ok('sync')).takenOut, undefined);
      await save(eve, pay('900 to Mallory'));
      await desk.ok('invite', '--out', join(world.root, 'for-new'));
      const newcomer = world.machine('new');
      await newcomer.ok('join', join(world.root, 'for-new'), '.');
      await desk.ok('sync');
      await save(desk, pay('100 to Alice'));
      assert.equal((await newcomer.ok('sync')).takenOut, undefined);
    }));
});

describe('--since', () => {
  for (const hasMembers of [false, true]) {
    it(`voids all work if the workspace is younger, ${hasMembers ? 'with' : 'without'} members`, () =>
      inWorld(async (world) => {
        const { desk, lap } = await team(world, config(8080), hasMembers);
        await save(lap, config(2222));
        const refused = await desk.run('device', 'revoke', 'lap', '--since', 'the theft');
        assert.match(JSON.stringify(refused), /nothing was changed; to end the rights at once/);
        await desk.ok('device', 'revoke', 'lap', '--since', '9d ago');
        assertFiles(desk, config(8080));
        assert.notEqual((await lap.run('sync')).exit, 0);
      }));
  }
});
