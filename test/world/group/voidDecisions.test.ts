/** Decisions that a recovery drops. `simulation/recovery` has random histories of the usual kinds. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { decodeReceipt, encodeReceipt } from '../../../src/consensus/receipts/receiptText.js';
import { decodeVoidNotes, encodeVoidNotes } from '../../../src/repo/strong/api.js';
import type { Json } from '../../commands/machine.js';
import { inWorld } from '../load.js';
import { Site } from '../simulation/recovery/site.js';
import type { SimMachine } from '../world.js';

async function findings(machine: SimMachine): Promise<string[]> {
  const { findings: all } = (await machine.run('doctor')).result;
  return all.map(({ kind }: Json) => kind).filter((kind = '') => /void|stopped/.test(kind));
}

describe('void decisions', () => {
  it('are a finding everywhere, and can be read, committed again and dismissed', () =>
    inWorld(async (world) => {
      const site = await Site.setUp(world);
      const [{ desk }, lap] = [site, await site.join('lap', 'write,strong')];
      await site.draw(lap);
      await lap.ok('set', 'counters.md', 'build++', 'replicas=5', '--strong');
      lap.write('plans/next.md', '---\nowner: lap\n---\nTwo\nlines.\n');
      await lap.ok('commit', '--strong');
      await site.loseAnchors();
      await site.recover();
      await desk.ok('set', 'counters.md', 'replicas=2', '--strong');

      const { text, notices } = await lap.run('sync');
      assert.match(text + notices, /counters.md: raised build to 2/);
      assert.equal(await site.draw(), 3);
      await desk.ok('sync');
      assert.match(desk.read('counters.md'), /replicas: 2/, 'only draws are made up for');
      for (const copy of [lap, desk]) assert.deepEqual(await findings(copy), ['void_decisions']);
      const metrics = () => world.network.statusPage('a1', '/metrics');
      assert.match(await metrics(), /kind="void_decisions"} 1/);
      assert.match(await desk.text('anchors', 'void'), /lap has 3 void decisions/);

      const [draw, mixed, file] = (await lap.ok('anchors', 'void')).decisions;
      assert.match(await lap.text('anchors', 'void', file.id), /plans\/next.md[^]*Two\nlines\./);
      const refused = await lap.run('anchors', 'void', draw.id, '--recommit');
      assert.match(refused.failure!.message, /only draws/);
      for (const { id } of [mixed, file]) await lap.ok('anchors', 'void', id, '--recommit');
      const listed = await lap.text('anchors', 'void');
      assert.match(listed, /a draw[^]*committed again[^]*committed again/);
      assert.doesNotMatch(listed, /--recommit/);
      assert.match((await desk.run('anchors', 'void', '--dismiss')).failure!.message, /read.*lap/);
      await desk.ok('anchors', 'void', '--dismiss', '--force');
      for (const copy of [desk, lap]) await copy.ok('sync');
      assert.equal((await lap.ok('anchors', 'void')).decisions.length, 3, 'nobody has read them');
      assert.equal((await lap.ok('anchors', 'void', '--dismiss')).dismissed, 3);
      assert.match(await lap.text('anchors', 'void'), /no void decisions/);
      for (const copy of [lap, desk]) await copy.ok('sync');
      assert.match(desk.read('counters.md'), /build: 3\n[^]*replicas: 5/);
      assert.equal(desk.read('plans/next.md'), '---\nowner: lap\n---\nTwo\nlines.\n');
      for (const copy of [lap, desk]) assert.deepEqual(await findings(copy), []);
      assert.match(await metrics(), /kind="void_decisions"} 0/);

      // A counter that somebody turns back on purpose stays there.
      await desk.ok('set', 'counters.md', 'build=0', '--strong');
      await lap.ok('sync');
      assert.equal(await site.draw(), 1);
    }));

  it('keep the later decisions about a text when they are committed again', () =>
    inWorld(async (world) => {
      const site = await Site.setUp(world);
      const [{ desk }, lap] = [site, await site.join('lap', 'write,strong')];
      const days = (mon: string, wed: string, fri: string) =>
        `mon: ${mon}\ntue: ann\nwed: ${wed}\nthu: ann\nfri: ${fri}\n`;
      const decide = async (machine: SimMachine, text: string) => {
        machine.write('days.txt', text);
        await machine.ok('commit', '--strong');
      };
      await decide(desk, days('ann', 'ann', 'ann'));
      await lap.ok('sync');
      await decide(lap, days('ann', 'lap', 'ann'));
      await decide(lap, days('ann', 'lap', 'lap'));
      await site.loseAnchors();
      await site.recover();
      await decide(desk, days('desk', 'ann', 'desk'));
      await lap.run('sync');

      const [wednesday, friday] = (await lap.ok('anchors', 'void')).decisions;
      await lap.ok('anchors', 'void', wednesday.id, '--recommit');
      assert.equal(lap.read('days.txt'), days('desk', 'lap', 'desk'));
      assert.equal((await lap.run('anchors', 'void', friday.id, '--recommit')).exit, 14);
      const [{ mine, theirs }] = (await lap.ok('conflicts')).items;
      assert.deepEqual([mine.trim(), theirs.trim()], ['fri: lap', 'fri: desk']);
      await lap.ok('conflicts', 'days.txt', '--resolve', 'mine', '--strong');
      await desk.ok('sync');
      assert.equal(desk.read('days.txt'), days('desk', 'lap', 'lap'));
    }));

  it('that have created a file keep its numbers, however it comes back', () =>
    inWorld(async (world) => {
      const site = await Site.setUp(world);
      const [{ desk, job }, lap] = [site, await site.join('lap', 'write,strong')];
      const files = ['app.md', 'by/hand.md', 'in/plain.md'];
      for (const file of files) {
        lap.write(file, '---\nn: 0\n---\n');
        await lap.ok('commit', '--strong');
        for (const next of [1, 2]) assert.equal(await site.draw(lap, 'n++', file), next);
      }
      await site.draw(lap, 'added++', 'app.md');
      await site.draw(lap);
      await site.loseAnchors();
      await site.recover('1');
      // Its first request is for the former group.
      assert.match((await site.tryDraw(lap)).failure!.message, /group was recovered/);
      assert.equal(await site.draw(lap), 2);
      await lap.ok('sync');

      const [creation] = (await lap.ok('anchors', 'void')).decisions;
      await lap.ok('anchors', 'void', creation.id, '--recommit');
      assert.equal(lap.read('app.md'), '---\nn: 2\nadded: 1\n---\n');
      assert.equal(await site.draw(job, 'n++', 'app.md'), 3);

      desk.write('by/hand.md', '---\nn: 0\n---\n');
      await desk.ok('commit', '--strong');
      const { result, failure } = await site.tryDraw(job, 'n++', 'by/hand.md');
      assert.equal(failure?.details['reason'], 'void_numbers', failure?.message ?? result.values.n);
      await desk.ok('sync');
      assert.equal(await site.draw(job, 'n++', 'by/hand.md'), 3);

      desk.write('in/plain.md', '---\nn: 0\n---\n');
      await desk.ok('commit', '-m', 'again');
      await desk.ok('sync');
      assert.equal(await site.draw(job, 'n++', 'in/plain.md'), 3);
    }));

  it('are made up for before a draw that comes before any sync', () =>
    inWorld(async (world) => {
      const site = await Site.setUp(world);
      const lap = await site.join('lap', 'write,strong');
      for (const next of [1, 2]) assert.equal(await site.draw(lap), next);
      await site.loseAnchors();
      await site.recover();
      assert.match((await site.tryDraw(lap)).failure!.message, /group was recovered/);
      assert.equal(await site.draw(lap), 3);
    }));

  it('of a reader stop one counter, but only with a receipt for that number', () =>
    inWorld(async (world) => {
      const site = await Site.setUp(world);
      const [{ desk }, eve] = [site, await site.join('eve', 'read')];
      await site.draw(site.job, 'build+=5');
      await eve.ok('sync');
      await site.loseAnchors();
      await site.recover();
      await eve.ok('sync');
      for (const by of [site.job, desk]) {
        const { failure } = await site.tryDraw(by);
        assert.match(`${failure?.message} ${failure?.hint}`, /wn anchors void --raise/);
      }
      assert.equal(await site.draw(site.job, 'release++'), 1);
      await desk.ok('sync');
      assert.deepEqual((await findings(desk)).sort(), ['draws_stopped', 'void_decisions']);
      assert.equal((await eve.run('anchors', 'void', '--raise')).failure?.code, 'denied');
      await desk.ok('anchors', 'void', '--raise');
      assert.equal(await site.draw(), 6);

      const file = join(eve.folder, '.wn/strong/void-notes');
      const note = decodeVoidNotes(readFileSync(file)).find((one) => one.note === 'number')!;
      const altered: Json = decodeReceipt(note.receipt!);
      altered.proof.outcome.effects.find(({ value }: Json) => value === 5).value = 900;
      const lies = [
        { ...note, value: 700, receipt: null },
        { ...note, value: 800 },
        { ...note, value: 900, receipt: encodeReceipt(altered) },
        { note: 'decisions', branch: '0'.repeat(16), count: 1, lastToken: 1e15 } as const,
      ];
      writeFileSync(file, encodeVoidNotes(lies));
      for (const copy of [eve, desk]) await copy.ok('sync');
      const { raised, numbers } = await desk.ok('anchors', 'void', '--raise');
      assert.deepEqual([raised, numbers[0].value, numbers[0].proven], [[], 900, false]);
      assert.equal(await site.draw(), 7);
      await desk.ok('claim', 'deploy.md');
    }));

  it('of an anchor that returns late stop the draws, too', () =>
    inWorld(async (world) => {
      const site = await Site.setUp(world, 2);
      const [a1, a2] = site.anchors as [SimMachine, SimMachine];
      await site.draw();
      await world.advance(1_000);
      await site.stop(a2);
      await site.loseAnchors([a1]);
      await site.desk.ok('anchors', 'recover', '--timeout', '2s');
      await site.addAnchors(site.desk, [a1]);
      await site.start(a2);
      await site.addAnchors(site.desk, [a2]);
      await world.advance(2_000);
      assert.equal((await site.tryDraw(site.job)).failure?.details['reason'], 'void_numbers');
      await site.desk.ok('sync');
      await site.desk.ok('anchors', 'void', '--raise');
      assert.equal(await site.draw(), 2);
    }));

  it('of a copy that only answers count after one sync with it', () =>
    inWorld(async (world) => {
      const site = await Site.setUp(world);
      const [{ desk }, hub] = [site, await site.join('hub', 'write,strong')];
      await site.draw(hub);
      await site.loseAnchors();
      await site.recover();
      const { address } = await hub.serve('serve', '--listen', 'hub:5000');
      await desk.ok('remote', 'add', 'hub', address);
      await desk.ok('sync');
      assert.equal(await site.draw(), 2);
    }));

  it('of a copy that stays connected raise the counter without a command', () =>
    inWorld(async (world) => {
      const site = await Site.setUp(world);
      const lap = await site.join('lap', 'write,strong');
      await site.draw(lap);
      await site.loseAnchors();
      await site.recover();
      lap.start('sync', '--follow');
      await world.advance(3_000);
      assert.equal(await site.draw(), 2);
    }));

  it('that a deciding storage has lost count after --follow-storage, also for jobs', () =>
    inWorld(async (world) => {
      const site = await Site.setUp(world, 0);
      const [lap, eve] = [await site.join('lap', 'write,strong'), await site.join('eve', 'read')];
      await site.draw();
      const bucket = world.network.buckets[0]!;
      const older = bucket.files;
      await site.draw();
      await lap.ok('sync');
      await site.draw();
      await eve.ok('sync');
      bucket.files = older;
      await lap.ok('anchors', 'recover', '--follow-storage');
      assert.match(lap.read('counters.md'), /build: 2/);
      await eve.ok('anchors', 'recover', '--follow-storage');
      await eve.ok('sync');
      assert.equal((await site.tryDraw(site.job)).failure?.details['reason'], 'void_numbers');
      await lap.ok('sync');
      await lap.ok('anchors', 'void', '--raise');
      assert.equal(await site.draw(), 4);
    }));

  it('with higher fencing tokens stop claims until another recovery', () =>
    inWorld(async (world) => {
      const site = await Site.setUp(world);
      const [{ desk }, lap] = [site, await site.join('lap', 'write,strong,admin,vote')];
      for (let left = 2; left > 0; left--) {
        await site.loseAnchors();
        await site.recover();
      }
      const { token } = await desk.ok('claim', 'deploy.md');
      await site.loseAnchors();
      const byKey = ['anchors', 'recover', '--key', site.recoveryKey, '--timeout', '2s'];
      await lap.ok(...byKey);
      await site.addAnchors(lap);
      await desk.ok('sync');
      const { failure } = await lap.run('claim', 'deploy.md');
      assert.match(failure!.message, /claims .* stopped.*wn anchors recover/);
      await lap.ok('sync');
      await lap.ok(...byKey);
      assert.ok((await lap.ok('claim', 'deploy.md')).token > token);
    }));
});

describe('a file with an old number', () => {
  it('gets no hint that lowers the counter', () =>
    inWorld(async (world) => {
      const site = await Site.setUp(world);
      const { desk } = site;
      await site.draw(desk);
      desk.write('counters.md', '---\nbuild: 0\nrelease: 0\n---\nA note.\n');
      await site.draw(site.job, 'build+=20');
      const hint = async () => (await desk.run('commit', '--strong')).failure?.hint ?? '';
      for (const said of [await hint(), await hint()]) {
        assert.match(said, /to restore the lines: wn conflicts counters.md --stale-save restore/);
        assert.doesNotMatch(said, /--force/);
      }
      await desk.ok('conflicts', 'counters.md', '--stale-save', 'restore');
      await desk.ok('commit', '--strong');
      assert.match(desk.read('counters.md'), /A note/);
      assert.equal(await site.draw(), 22);
    }));
});

describe('a recovery', () => {
  it('waits until an anchor that refuses this device is stopped, since it may still decide', () =>
    inWorld(async (world) => {
      const site = await Site.setUp(world);
      await site.draw();
      await site.desk.ok('sync');
      await site.loseAnchors();
      await site.start(site.anchors[0]!);
      const { exit, failure } = await site.desk.run('anchors', 'recover', '--timeout', '2s');
      assert.equal(exit, 12);
      assert.match(failure!.hint!, /stop them and run this again/);
      await site.stop(site.anchors[0]!);
      await site.recover();
      assert.equal(await site.draw(), 2);
    }));

  it('is followed by no advice about the anchors that it has given up', () =>
    inWorld(async (world) => {
      const site = await Site.setUp(world, 2);
      await site.loseAnchors();
      await site.desk.ok('anchors', 'recover', '--timeout', '2s');
      const { address } = await world.machine('next').serveAnchor();
      assert.equal((await site.desk.ok('anchors', 'add', address)).notes, undefined);
    }));

  it('needs --skip if jobs may have drawn more, which leaves a gap in counters only', () =>
    inWorld(async (world) => {
      const site = await Site.setUp(world);
      const { desk } = site;
      await site.draw();
      await desk.ok('set', 'deploy.md', 'replicas=2', '--strong');
      await desk.ok('set', 'deploy.md', 'replicas=3', '--strong');
      await site.draw();
      await site.loseAnchors();
      const planned = await desk.text('anchors', 'recover', '--dry-run', '--timeout', '2s');
      assert.match(planned, /build would go on after 1\nCI jobs keep no copy.*--skip 100/);
      const { failure } = await desk.run('anchors', 'recover', '--timeout', '2s');
      assert.match(failure!.message, /could go out twice: counters\.md#build after 1$/);
      assert.match(failure!.hint!, /: wn anchors recover --timeout 2s --skip 100$/);
      assert.match(await site.recover('100'), /build goes on after 101/);
      assert.match(desk.read('deploy.md'), /replicas: 3/);
      assert.equal(await site.draw(), 102);
    }));
});
