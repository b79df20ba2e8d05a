/** A note whose editor leaves no lock is committed as it was saved, and what it drops is listed. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { sharedClock } from './clock.js';
import { Machine, workspaceOfTwo } from './machine.js';

const FRONT = '---\nstatus: open\n---\n';
const NOTE = '# Week\n\n- Buy milk.\n- Pay the rent.\n- Water the plants.\n- Book the train.\n';
const TASK = '- Call the plumber about the tap.';
const SAVED = `${NOTE}- Wash both cars.\n`;

describe('the lines that a saved note has dropped', () => {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;
  afterEach(() => dispose());

  async function saveOver({ opened = NOTE, arrived = `${NOTE}${TASK}\n`, saved = SAVED } = {}) {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'todo.md': opened }));
    desk.write('todo.md', arrived);
    await desk.ok('commit');
    await lap.ok('pull');
    lap.write('todo.md', saved);
  }
  const listed = async (machine: Machine) =>
    ((await machine.ok('conflicts')).staleSaves ?? []).flatMap(({ removed }) => removed);
  const listedOnBoth = async () => [await listed(lap), await listed(desk)];
  const cron = (machine: Machine) => machine.run('schedule', 'run', '--commit', '--quiet');

  for (const command of ['commit -m x', 'sync -m x', 'schedule run --commit']) {
    it(`are listed for the saver and their author after wn ${command}, at any age`, async () => {
      await saveOver();
      sharedClock(lap).aheadMs += 3 * 24 * 3_600_000;
      const { staleSaves } = await lap.ok(...command.split(' '));
      assert.deepEqual(staleSaves[0].removed, [TASK]);
      assert.equal((await lap.ok('sync')).staleSaves, undefined);
      assert.deepEqual([lap.read('todo.md'), desk.read('todo.md')], [SAVED, SAVED]);
      assert.deepEqual(await listedOnBoth(), [[TASK], [TASK]]);
      await lap.ok('status', '--check');
    });
  }

  it('are listed for nobody else, and outlast a new index', async () => {
    await saveOver();
    await lap.ok('sync', '-m', 'x');
    const [third, ticket] = [new Machine(desk.root, 'third'), join(desk.root, 'third-ticket')];
    await desk.ok('invite', '--act', 'write', '--via', desk.folder, '--out', ticket);
    await third.ok('join', ticket, third.folder);
    desk.remove('.wn/index');
    assert.deepEqual([await listed(third), await listed(desk)], [[], [TASK]]);
  });

  for (const who of ['lap', 'desk'] as const) {
    for (const answer of ['restore', 'keep']) {
      it(`leave both lists when ${who} answers with ${answer}`, async () => {
        await saveOver();
        await lap.ok('sync', '-m', 'x');
        await { lap, desk }[who].ok('conflicts', 'todo.md', '--stale-save', answer);
        await lap.ok('sync');
        assert.deepEqual(await listedOnBoth(), [[], []]);
        const lines = [...SAVED.split('\n'), ...(answer === 'restore' ? [TASK] : [])];
        for (const machine of [lap, desk])
          assert.deepEqual(machine.read('todo.md').split('\n').sort(), lines.sort());
      });
    }
  }

  it('reach the author by one mail, and a box in the conflicts file answers', async () => {
    await saveOver();
    await lap.ok('sync', '-m', 'x');
    assert.match((await cron(desk)).text, /saved by lap without your changes[^]*plumber/);
    assert.equal((await cron(desk)).text, '');
    // Deleting the file must not answer for the other person.
    desk.remove('WN-CONFLICTS.md');
    await cron(desk);
    const page = desk.read('WN-CONFLICTS.md');
    desk.write('WN-CONFLICTS.md', page.replace('[ ] Restore the lines', '[x] Restore the lines'));
    await cron(desk);
    await lap.ok('sync');
    assert.ok(lap.read('todo.md').includes(TASK));
    assert.deepEqual([await listedOnBoth(), desk.has('WN-CONFLICTS.md')], [[[], []], false]);
  });

  it('include a field that the save has set back', async () => {
    const arrived = `${FRONT.replace('open', 'done')}${NOTE}${TASK}\n`;
    await saveOver({ opened: FRONT + NOTE, arrived, saved: FRONT + SAVED });
    await lap.ok('sync', '-m', 'x');
    assert.deepEqual(await listed(desk), ['status: done', TASK]);
    await desk.ok('conflicts', 'todo.md', '--stale-save', 'restore');
    assert.match(desk.read('todo.md'), /status: done[^]*plumber/);
  });

  it('stay off the list once they were typed again, even if they are then deleted', async () => {
    await saveOver();
    await lap.ok('commit');
    for (const text of [`${SAVED}${TASK}\n`, SAVED]) {
      lap.write('todo.md', text);
      await lap.ok('sync', '-m', 'x');
      assert.deepEqual(await listedOnBoth(), [[], []]);
    }
  });

  for (const [what, saved] of [
    ['what arrived', NOTE],
    ['what arrived, and another line', NOTE.replace('- Buy milk.\n', '')],
  ]) {
    it(`aren’t listed after a plain deletion of ${what}`, async () => {
      await saveOver({ saved });
      await cron(lap);
      assert.deepEqual([desk.read('todo.md'), await listedOnBoth()], [saved, [[], []]]);
    });
  }

  it('aren’t listed after --force', async () => {
    await saveOver();
    await lap.ok('commit', '--force');
    await lap.ok('sync');
    assert.deepEqual(await listedOnBoth(), [[], []]);
  });
});
