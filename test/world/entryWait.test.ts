/** A commit that arrives without a decision that its author had seen. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ENTRY_WAIT_MS } from '../../src/core/limits.js';
import { cutBeforeEntries } from '../support/alteredBundle.js';
import { inWorld } from './load.js';
import type { SimMachine, SimWorld } from './world.js';

/** Ben decides `go` through the anchor, and then commits a note. Ann gets only the commit. */
async function setUp(world: SimWorld) {
  const [ann, ben] = [world.machine('ann'), world.machine('ben')];
  ann.write('t.md', '---\nstatus: todo\n---\n');
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '-m', 'start');
  const anchor = await world.machine('a1').serveAnchor();
  await ann.ok('anchors', 'add', anchor.address);
  const [ticket, bundle] = [join(world.root, 'ticket'), join(world.root, 'bundle')];
  await ann.ok('invite', '--act', 'write,strong', '--via', ann.folder, '--out', ticket);
  await ben.ok('join', ticket, '.');
  await ben.ok('remote', 'remove', 'origin');
  await ben.ok('set', 't.md', 'plan=go', '--strong');
  ben.write('note.md', 'We go.\n');
  await ben.ok('commit', '-m', 'note');
  await ben.ok('bundle', bundle);
  writeFileSync(bundle, cutBeforeEntries(readFileSync(bundle)));
  assert.equal((await ann.run('unbundle', bundle)).failure?.code, 'damage');
  return { ann, ben, anchor };
}

const shown = (machine: SimMachine): { note: boolean; decision: boolean } => ({
  note: machine.has('note.md'),
  decision: machine.read('t.md').includes('go'),
});

describe('a commit whose author had seen a decision', function () {
  it('shows only together with the decision, also after the index was rebuilt', () =>
    inWorld(async (world) => {
      const { ann } = await setUp(world);
      assert.deepEqual(shown(ann), { note: false, decision: false });
      await ann.ok('reindex');
      assert.equal((await ann.observe()).files.has('note.md'), false);
      assert.match(await ann.text('status'), /lacks a decision .* wn sync/);
      await ann.ok('sync');
      assert.deepEqual(shown(ann), { note: true, decision: true });
      assert.deepEqual([(await ann.ok('status')).pending, ann.has('.wn/waiting')], [0, false]);
    }));

  it('shows at once if a recovery has dropped the decision', () =>
    inWorld(async (world) => {
      const { ann, ben, anchor } = await setUp(world);
      for (const round of [1, 2, 3]) await ben.ok('set', 't.md', `round=${round}`, '--strong');
      // The commit with the message declares its entry by a `seen` op.
      await ben.ok('set', 't.md', 'round=4', '--strong', '-m', 'last round');
      ben.write('later.md', 'Round 4.\n');
      await ben.ok('commit', '-m', 'later');
      await anchor.command.kill();
      await ann.ok('anchors', 'recover');
      await ben.ok('remote', 'add', 'ann', ann.folder);
      await ben.ok('sync', 'ann');
      assert.deepEqual(shown(ann), { note: true, decision: false });
      assert.deepEqual([ann.has('later.md'), ben.has('later.md')], [true, true]);
      const [newest] = (await ann.ok('log', 'later.md')).items;
      assert.match(await ann.text('show', 'later.md', '--at', newest.commit), /Round 4/);
    }));

  it('shows after a time if the decision never comes, and then stays', () =>
    inWorld(async (world) => {
      const { ann, anchor } = await setUp(world);
      await anchor.command.kill();
      await ann.run('sync');
      assert.equal(ann.has('note.md'), false);
      ann.clock.jump(ENTRY_WAIT_MS);
      await ann.run('sync');
      assert.deepEqual(shown(ann), { note: true, decision: false });
      await ann.ok('reindex');
      assert.equal((await ann.ok('status')).pending, 0);
    }));

  it('stays if the ledger is lost afterwards', () =>
    inWorld(async (world) => {
      const { ann } = await setUp(world);
      await ann.ok('sync');
      ann.remove('.wn/strong');
      await ann.ok('reindex');
      const { entries, files } = await ann.observe();
      assert.deepEqual([entries, files.has('note.md')], [0, true]);
    }));
});
