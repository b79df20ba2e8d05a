/** What a purge does to files that `.wnignore` names, and what `wn purge --status` says of them. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { inWorld, loadWorld, type PlantedFault } from '../load.js';
import type { SimMachine, SimWorld } from '../world.js';
import { binaryWith, BUCKET, invite, secretsIn } from './secrets.js';

const [TEXT, BINARY] = ['conf/db.conf', 'conf/keys.bin'];
const CONTENT = 'door=SECRET-word\n';

async function startAnn(world: SimWorld): Promise<SimMachine> {
  const ann = world.machine('ann');
  ann.write(TEXT, CONTENT);
  ann.write(BINARY, binaryWith('SECRET-binary', 200_000));
  for (const path of ['a.md', 'b.md']) ann.write(path, `${path}\n`);
  await ann.ok('init', '--no-recovery-key');
  await ann.ok('commit', '--force', '-m', 'import');
  return ann;
}

async function startPair(world: SimWorld): Promise<[SimMachine, SimMachine]> {
  const ann = await startAnn(world);
  await ann.ok('remote', 'add', 'bucket', BUCKET);
  await ann.ok('sync');
  const ben = await invite(ann, 'ben');
  await ben.ok('sync');
  return [ann, ben];
}

/** Ann's remote is a server with files. It has an anchor's right, as after `wn anchors add` over SSH. */
async function startServer(world: SimWorld): Promise<[SimMachine, SimMachine]> {
  const ann = await startAnn(world);
  const web = await invite(ann, 'web', '--act', 'read', '--via', ann.folder);
  const { address } = await web.serve('serve', '--listen', 'web:5000');
  await ann.ok('remote', 'add', 'web', address);
  await ann.ok('cap', 'grant', `did:key:${new URL(address).username}`, '--act', 'read,vote');
  await ann.ok('sync');
  return [ann, web];
}

async function ignoreEverywhere(ann: SimMachine, ...others: SimMachine[]): Promise<void> {
  ann.write('.wnignore', 'db.conf\nkeys.bin\n');
  await ann.ok('sync', '-m', 'ignore');
  for (const other of others) await other.ok('sync');
}

async function stateOfBen(ann: SimMachine, ben: SimMachine) {
  for (const each of [ben, ben, ann]) await each.run('sync');
  return (await ann.ok('purge', '--status')).devices[0];
}

async function withFault(fault: PlantedFault, test: (world: SimWorld) => Promise<void>) {
  const world = (await loadWorld(fault))();
  await test(world).finally(() => world.dispose());
}

describe('a purge of files that .wnignore names', () => {
  for (const rule of ['committed', 'arriving with the order', 'only on the other device']) {
    it(`erases them on each device, if the rule is ${rule}`, () =>
      inWorld(async (world) => {
        const [ann, ben] = await startPair(world);
        if (rule === 'only on the other device') ben.write('.wnignore', 'conf/\n');
        else await ignoreEverywhere(ann, ...(rule === 'committed' ? [ben] : []));
        await ann.ok('purge', 'conf', '--yes');
        assert.equal((await stateOfBen(ann, ben)).erased, true);
        assert.deepEqual(secretsIn(world), []);
        assert.deepEqual([ann.has('conf'), ben.has('conf')], [false, false]);
      }));
  }

  for (const version of ['last', 'an earlier']) {
    it(`erases them after a delete has left the ${version} version on a disk`, () =>
      inWorld(async (world) => {
        const [ann, ben] = await startPair(world);
        ben.write('.wnignore', 'conf/\n');
        if (version !== 'last') {
          ann.write(TEXT, `${CONTENT}port=2\n`);
          ann.write(BINARY, binaryWith('SECRET-later', 200_000));
          await ann.ok('commit', '--force', '-m', 'change');
        }
        await ann.ok('rm', TEXT, BINARY);
        for (const each of [ann, ben]) await each.ok('sync');
        assert.equal(ben.read(TEXT), CONTENT);
        await ann.ok('purge', TEXT, BINARY, '--yes');
        assert.equal((await stateOfBen(ann, ben)).erased, true);
        assert.deepEqual(secretsIn(world), []);
      }));
  }

  for (const isDeleted of [false, true]) {
    it(`leaves a changed file${isDeleted ? ' that was deleted' : ''}, and names it until it is gone`, () =>
      inWorld(async (world) => {
        const [ann, ben] = await startPair(world);
        await ignoreEverywhere(ann, ben);
        ben.write(TEXT, `${CONTENT}mine\n`);
        if (isDeleted) await ann.ok('rm', TEXT);
        for (const each of [ann, ben]) await each.ok('sync');
        await ann.ok('purge', 'conf', '--yes');
        assert.equal((await stateOfBen(ann, ben)).erased, false);
        assert.deepEqual([ben.read(TEXT), ben.has(BINARY)], [`${CONTENT}mine\n`, false]);

        await ann.ok('purge', 'a.md', '--yes');
        assert.equal((await stateOfBen(ann, ben)).erased, false);
        const { left } = await ben.ok('purge', '--status');
        assert.deepEqual(
          left.map((text) => text.split(': ').at(-1)),
          [join(ben.folder, TEXT)],
        );
        ben.remove(TEXT);
        assert.equal((await stateOfBen(ann, ben)).erased, true);
        assert.deepEqual(secretsIn(world, /SECRET/), []);
      }));
  }

  it('warns before it asks, and exits with 3 if a changed file stays here', () =>
    inWorld(async (world) => {
      const [ann] = await startPair(world);
      await ignoreEverywhere(ann);
      ann.write(TEXT, `${CONTENT}mine\n`);
      assert.match((await ann.run('purge', TEXT)).notices, /\.wnignore names leave all disks/);
      assert.deepEqual((await ann.partly('purge', TEXT, '--yes')).ignored, [TEXT]);
      assert.equal(ann.read(TEXT), `${CONTENT}mine\n`);
    }));

  it('replaces them by the present content with --keep', () =>
    inWorld(async (world) => {
      const [ann, ben] = await startPair(world);
      ben.write('.wnignore', 'conf/\n');
      ann.write(TEXT, 'door=\n');
      await ann.ok('purge', TEXT, '--keep', '--yes');
      assert.equal((await stateOfBen(ann, ben)).erased, true);
      assert.deepEqual([ann.read(TEXT), ben.read(TEXT)], ['door=\n', 'door=\n']);
      assert.deepEqual(secretsIn(world, /SECRET-word/), []);
    }));

  it('keeps them only here with --keep, if this device ignores them', () =>
    inWorld(async (world) => {
      const [ann, ben] = await startPair(world);
      await ignoreEverywhere(ann, ben);
      assert.deepEqual((await ann.ok('purge', TEXT, '--keep', '--yes')).kept, []);
      assert.equal((await stateOfBen(ann, ben)).erased, true);
      assert.deepEqual([ann.read(TEXT), ben.has(TEXT)], [CONTENT, false]);
    }));

  it('keeps them with --ignore, and says so until the next purge', () =>
    inWorld(async (world) => {
      const [ann, ben] = await startPair(world);
      const { here } = await ann.ok('purge', TEXT, '--ignore', '--yes');
      assert.match(here.note, /keeps .*: conf\/db\.conf$/);
      const { erased, ignoredFiles } = await stateOfBen(ann, ben);
      assert.deepEqual([erased, ignoredFiles], [false, 'kept']);
      assert.doesNotMatch(await ann.text('purge', '--status'), /^(this copy|device).*erased/m);

      await ann.ok('purge', 'a.md', '--yes');
      assert.equal((await stateOfBen(ann, ben)).erased, true);
      assert.deepEqual([ann.read(TEXT), ben.read(TEXT)], [CONTENT, CONTENT]);
    }));

  it('keeps them if 0.9 has ordered it, and says so until they are gone', () => {
    const pattern = /saltWithRule\((toHex\(newNonce\(replica\)\)), [^)]*\)/;
    const fault = { file: 'app/strong/purgeOrders.ts', pattern, replacement: '$1' };
    return withFault(fault, async (world) => {
      const [ann, ben] = await startPair(world);
      await ignoreEverywhere(ann, ben);
      for (const path of [TEXT, 'a.md']) {
        await ann.ok('purge', path, '--yes');
        assert.equal((await stateOfBen(ann, ben)).ignoredFiles, 'kept');
      }
      assert.deepEqual([ann.read(TEXT), ben.read(TEXT)], [CONTENT, CONTENT]);
      ben.remove(TEXT);
      assert.equal((await stateOfBen(ann, ben)).erased, true);
    });
  });

  it('is in doubt where 0.9 has taken the files out, even if a later version reports', () => {
    const pattern = 'await noteIgnoredFiles(replica, files.ignored);';
    const fault = { file: 'app/workspace/afterPurge.ts', pattern, replacement: '' };
    return withFault(fault, async (world) => {
      const [ann, ben] = await startPair(world);
      const { here } = await ann.ok('purge', TEXT, '--yes');
      const { erased, ignoredFiles } = await stateOfBen(ann, ben);
      assert.deepEqual([here.ignoredFiles, erased, ignoredFiles], ['unknown', false, 'unknown']);
      await ann.ok('purge', 'a.md', '--yes');
      const { purges } = await ann.ok('purge', '--status');
      assert.deepEqual(purges[0].uncheckedOn.toSorted(), ['ann', 'ben']);
    });
  });

  it('says whether a remote keeps them', () =>
    inWorld(async (world) => {
      const [ann, web] = await startServer(world);
      await ignoreEverywhere(ann);
      const { remotes } = await ann.ok('purge', TEXT, '--yes');
      assert.deepEqual([remotes, web.has(TEXT)], [[{ name: 'web', erased: true }], false]);
      const [kept] = (await ann.ok('purge', BINARY, '--ignore', '--yes')).remotes;
      assert.deepEqual([kept.erased, kept.ignoredFiles, web.has(BINARY)], [false, 'kept', true]);
    }));

  it('doubts a remote whose report doesn’t mention ignored files, and exits with 3 only if the file is ignored', () => {
    const pattern = 'markedSalt(REPORT_MARKS[report])';
    const fault = {
      file: 'app/workspace/afterPurge.ts',
      pattern,
      replacement: "markedSalt('checked')",
    };
    return withFault(fault, async (world) => {
      const [ann] = await startServer(world);
      await ignoreEverywhere(ann);
      const [{ erased, ignoredFiles }] = (await ann.ok('purge', 'a.md', '--yes')).remotes;
      assert.deepEqual([erased, ignoredFiles], [false, 'unknown']);
      const { exit, failure } = await ann.run('purge', TEXT, '--yes');
      assert.equal(exit, 3);
      assert.match(failure.message, /conf\/db\.conf may still be at web/);
    });
  });
});
