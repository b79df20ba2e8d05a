/** `wn purge` across devices, anchors and storages. Each test searches all their bytes. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { firstSeeds } from '../../support/seed.js';
import { inWorld } from '../load.js';
import { runPurgeKill } from './kills.js';
import {
  assertCopiesAgree,
  binaryWith,
  BUCKET,
  invite,
  OTHER,
  secretsIn,
  startWorkspace,
  writeMoreSecrets,
} from './secrets.js';

const wordsIn = (places: readonly string[]): string[] =>
  [...new Set(places.map((place) => place.split(': SECRET-')[1]!))].sort();

describe('wn purge', function () {
  it('counts strong commits, and each of them once', () =>
    inWorld(async (world) => {
      const ann = await startWorkspace(world);
      for (const path of ['keys/a.md', 'keys/b.md']) ann.write(path, 'Key.\n');
      await ann.ok('commit', '--strong', '-m', 'keys');
      await ann.ok('claim', 'keys/a.md');
      await ann.ok('release', 'keys/a.md');
      assert.equal((await ann.ok('purge', 'keys', '--yes')).commits, 1);
      await ann.ok('set', 'other.md', 'owner=ann', '--strong');
      assert.equal((await ann.ok('purge', 'other.md', '--yes')).commits, 2);
    }));

  for (const decider of ['three anchors', 'a bucket']) {
    it(`leaves no secret anywhere, if ${decider} decide`, () =>
      inWorld(async (world) => {
        const ann = await startWorkspace(world);
        await ann.ok('remote', 'add', 'bucket', BUCKET);
        if (decider === 'a bucket') await ann.ok('anchors', 'add', 'bucket');
        else {
          for (const name of ['a1', 'a2', 'a3'])
            await ann.ok('anchors', 'add', (await world.machine(name).serveAnchor()).address);
        }
        await ann.ok('set', 'other.md', 'owner=ann', '--strong');
        const { receipt } = await ann.ok('show', 'other.md', '--receipt');
        await ann.ok('strong', 'release', 'other.md', 'owner');
        const message = await writeMoreSecrets(ann);
        await ann.ok('sync');
        const ben = await invite(ann, 'ben');
        await ben.ok('sync');
        await ann.ok('gc');
        // The search may also find the beginning of a secret, where other bytes follow it.
        const planted = 'binary body created field key line message name refused strong'.split(' ');
        assert.deepEqual(
          wordsIn(secretsIn(world)).filter((word) => planted.includes(word)),
          planted,
        );

        await ann.ok('purge', 'private', '--yes');
        await ann.ok('purge', '--message', message, '--yes');
        // Ben learns of the purge from the group, and not from a sync.
        await ben.ok('set', 'made.md', 'owner=ben', '--strong');
        assert.equal(ben.has('private'), false);
        await ben.ok('sync');
        const cem = await invite(ann, 'cem');
        await cem.ok('claim', 'made.md');
        for (const one of [cem, ben, ann, cem]) await one.ok('sync');
        await world.advance(1_000);
        assert.deepEqual(secretsIn(world), []);
        await assertCopiesAgree(ann, ben, cem);
        assert.match(cem.read('made.md'), /owner: ben\n---\nMade by the group/);
        assert.equal(cem.read('photo.bin'), ann.read('photo.bin'));
        assert.equal((await cem.ok('verify', receipt)).valid, true);
        const later = await cem.ok('show', 'made.md', '--receipt');
        assert.equal((await ann.ok('verify', later.receipt)).valid, true);
        const { devices, remotes, left } = await ann.ok('purge', '--status');
        assert.deepEqual(
          [...devices, ...remotes].filter(({ erased }) => !erased),
          [],
        );
        assert.deepEqual([devices.length, left], [2, []]);
      }));
  }

  it('erases the late edits of a device that was offline, keeps its others, and tells it', () =>
    inWorld(async (world) => {
      const ann = await startWorkspace(world);
      await ann.ok('anchors', 'add', (await world.machine('a1').serveAnchor()).address);
      await ann.ok('remote', 'add', 'bucket', BUCKET);
      await ann.ok('sync');
      const ben = await invite(ann, 'ben');
      ben.write('private/SECRET-name.md', 'More.\n\nA SECRET-line.\n\nSECRET-late\n');
      ben.write('private/scan.bin', binaryWith('SECRET-rescan', 100_000));
      ben.write('private/new.md', 'Ben’s own.\n');
      ben.write('other.md', `${OTHER}\nFrom Ben.\n`);
      await ben.ok('commit', '-m', 'offline');
      await ann.ok('purge', 'private', '--yes');

      assert.match((await ben.ok('push')).note, /purged 2 files that you had changed/);
      await ben.ok('sync');
      assert.match((await ben.ok('purge', '--status')).left[0], /came late/);
      for (const one of [ann, ben]) await one.ok('sync');
      await world.advance(1_000);
      assert.deepEqual(secretsIn(world), []);
      assert.match(ann.read('other.md'), /From Ben/);
      assert.equal(ann.read('purged/new.md'), 'Ben’s own.\n');
      await assertCopiesAgree(ann, ben);

      assert.equal((await ann.ok('purge', '--status')).runners, undefined);
      await ann.ok('invite', '--act', 'write', '--out', '../for-ci');
      assert.match(await ann.text('purge', '--status'), /runners .* don’t report/);
      await world.machine('ci').ok('join', join(world.root, 'for-ci'), '.', '--as', 'job');
      assert.equal((await ann.ok('purge', '--status')).runners, true);
    }));

  it('with --keep goes on with the present content, and sets the edits of others aside', () =>
    inWorld(async (world) => {
      const ann = await startWorkspace(world);
      await ann.ok('remote', 'add', 'bucket', BUCKET);
      await ann.ok('sync');
      const ben = await invite(ann, 'ben');
      ben.write('private/SECRET-name.md', 'Ben’s edit.\n');
      await ben.ok('commit');
      await ann.ok('mv', 'private/SECRET-name.md', 'private/login.md');
      await ann.ok('mv', 'photo.bin', 'private/photo.bin');
      await ann.ok('rm', 'private/scan.bin');
      ann.write('private/login.md', 'More.\n');
      const { kept } = await ann.ok('purge', 'private', '--keep', '--yes');
      assert.deepEqual(kept, ['private/login.md', 'private/photo.bin']);

      const { note } = await ben.ok('sync');
      const aside = /delete it: (\S+)/.exec(note)![1]!;
      assert.equal(readFileSync(aside, 'utf8'), 'Ben’s edit.\n');
      rmSync(aside);
      await ann.ok('sync');
      await ben.ok('sync');
      const cem = await invite(ann, 'cem');
      assert.equal(cem.read('private/login.md'), 'More.\n');
      for (const one of [ben, cem])
        assert.equal(one.read('private/photo.bin'), ann.read('private/photo.bin'));
      assert.deepEqual(secretsIn(world), []);
      await assertCopiesAgree(ann, ben, cem);
    }));

  it('with --keep erases the old name of a folder, and leaves uncommitted files in their folder', () =>
    inWorld(async (world) => {
      const ann = world.machine('ann');
      ann.write('SECRET-folder/inner/a.md', 'Stays.\n');
      await ann.ok('init', '--no-recovery-key');
      await ann.ok('commit');
      const ben = await invite(ann, 'ben', '--via', ann.folder);
      await ann.ok('mv', 'SECRET-folder', 'clients');
      await ann.ok('purge', 'clients', '--keep', '--yes');
      await ben.ok('sync');
      assert.deepEqual(secretsIn(world), []);
      for (const one of [ann, ben]) assert.equal(one.read('clients/inner/a.md'), 'Stays.\n');
      await assertCopiesAgree(ann, ben);

      ben.write('clients/inner/new.md', 'Not committed.\n');
      await ann.ok('purge', 'clients', '--yes');
      await ben.ok('pull');
      await ben.ok('commit');
      assert.deepEqual([ann.has('clients'), ben.has('clients/inner/new.md')], [false, true]);
    }));

  it('finishes here if the group fails between two orders of a large purge', () =>
    inWorld(async (world) => {
      const ann = world.machine('ann');
      // An action names all folders above its file, so these files need two orders.
      const folder = 'd/'.repeat(63).slice(0, -1);
      const count = 800;
      for (let n = 0; n < count; n++) ann.write(`${folder}/${n}.md`, `SECRET-old ${n}\n`);
      await ann.ok('init', '--no-recovery-key');
      await ann.ok('commit');
      const anchor = await world.machine('a1').serveAnchor();
      await ann.ok('anchors', 'add', anchor.address);
      for (let n = 0; n < count; n++) ann.write(`${folder}/${n}.md`, `New ${n}\n`);
      const purge = ann.start('purge', folder, '--keep', '--yes');
      const ledger = join(ann.folder, '.wn/strong/log');
      await world.until(() => statSync(ledger).size > 100_000);
      world.network.cut('ann', 'a1');
      const { exit, result } = await purge.wait();
      assert.deepEqual([exit, result.kept.length], [3, count]);
      assert.equal(
        readdirSync(join(ann.folder, '.wn/purges'))
          .join()
          .match(/\w{64}/g)!.length,
        1,
      );
      world.network.heal();
      await ann.ok('sync');
      await world.advance(1_000);
      assert.deepEqual(secretsIn(world), []);
      assert.equal((await invite(ann, 'ben')).read(`${folder}/7.md`), 'New 7\n');
    }));

  it('spares the chunks that another file’s old version shares, even if only the storage knows them', () =>
    inWorld(async (world) => {
      const ann = await startWorkspace(world);
      const video = binaryWith('harmless', 6_000_000);
      ann.write('video.bin', video);
      ann.write(
        'private/cut.bin',
        Buffer.concat([video.subarray(0, 5_500_000), binaryWith('SECRET-cut', 300_000)]),
      );
      const { commit } = await ann.ok('commit', '--force');
      for (const path of ['video.bin', 'private/cut.bin']) await ann.ok('rm', path);
      await ann.ok('anchors', 'add', BUCKET);
      const ben = await invite(ann, 'ben', '--act', 'write,strong,purge');
      assert.deepEqual(secretsIn(world, /SECRET-cut/, ben.folder), []);
      await ben.ok('purge', 'private', '--yes');
      assert.deepEqual(
        secretsIn(world).filter((place) => !place.startsWith('ann/')),
        [],
      );
      await ben.ok('restore', 'video.bin', '--at', commit);
      assert.ok(readFileSync(join(ben.folder, 'video.bin')).equals(video));
    }));

  it('erases under wn up, also in the conflicts file, and does the second round by itself', () =>
    inWorld(async (world) => {
      const ann = await startWorkspace(world);
      await ann.ok('anchors', 'add', (await world.machine('a1').serveAnchor()).address);
      const ben = await invite(ann, 'ben');
      const cem = await invite(ann, 'cem');
      for (const one of [ann, ben, cem]) {
        one.write(
          'private/SECRET-name.md',
          `---\nSECRET-key: SECRET-${one.name}\n---\nA SECRET-line.\n`,
        );
        await one.ok('commit');
      }
      for (const one of [ann, ben]) await one.ok('sync');
      const running = [ann, ben].map((one) =>
        one.start('up', '--foreground', '--listen', '127.0.0.1:5000'),
      );
      await world.advance(5_000);
      assert.match(secretsIn(world, /SECRET-ann/, ben.folder).join(), /conflict-notes/);
      await ann.ok('purge', 'private', '--yes');
      await world.advance(3_000);
      await cem.ok('sync');
      await world.advance(10_000);
      await cem.ok('sync');
      assert.deepEqual(secretsIn(world), []);
      ann.write('other.md', 'Still syncing.\n');
      await world.until(() => ben.read('other.md') === 'Still syncing.\n', 60_000);
      for (const command of running) assert.equal((await command.stop()).exit, 0, command.output);
    }));

  for (const file of [/^orders$/, /^[0-9a-f]{32,}$/])
    it(`repairs a damaged record of a purge with one command (${file.source})`, () =>
      inWorld(async (world) => {
        const ann = await startWorkspace(world);
        await ann.ok('remote', 'add', 'bucket', BUCKET);
        await ann.ok('purge', 'private', '--yes');
        await ann.ok('sync');
        const records = join(ann.folder, '.wn/purges');
        const name = readdirSync(records).find((each) => file.test(each))!;
        truncateSync(join(records, name), 20);
        const { exit, failure } = await ann.run('fsck', '--full');
        assert.equal(exit, 16);
        assert.match(failure!.hint!, /wn fsck --repair/);
        assert.deepEqual((await ann.ok('fsck', '--repair')).mended, ['purges']);
        await ann.ok('fsck', '--full');
        await ann.ok('sync');
        await assertCopiesAgree(ann, await invite(ann, 'ben'));
        assert.deepEqual(secretsIn(world), []);
      }));

  for (const seed of firstSeeds([136, 1, 2, 3, 4, 5]))
    it(`finishes after a kill (seed ${seed})`, () => runPurgeKill(seed));
});
