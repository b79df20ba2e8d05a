/** Purges marked secrets with real programs, and searches each device and remote, and a new clone. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { AnchorProcess, eventually } from '../../support/anchor.js';
import { Bucket } from '../../support/bucket.js';
import { discard, scratch, type Device } from '../../support/device.js';
import {
  filesBelow,
  findSecrets,
  storageKeysIn,
  type NamedBytes,
} from '../../support/findSecrets.js';
import { gitServer } from '../../support/gitserver.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { binaryWith, SECRET } from '../../world/purge/secrets.js';

const BUCKET_KEYS = { AWS_ACCESS_KEY_ID: 'tester', AWS_SECRET_ACCESS_KEY: 'tester' };

/** The files in all commits of all branches. Fails if the repository has any other blob. */
function prunedGitFiles(repository: string): NamedBytes[] {
  const git = (...line: string[]): Buffer => execFileSync('git', ['-C', repository, ...line]);
  const lines = (...line: string[]): string[] =>
    git(...line)
      .toString()
      .trim()
      .split('\n');
  git('gc', '--quiet', '--prune=now');
  const files = lines('for-each-ref', '--format=%(refname)').flatMap((ref) =>
    lines('rev-list', ref)
      .flatMap((commit) => lines('ls-tree', '--format=%(objectname) %(path)', commit))
      .map((line) => [ref, ...line.split(' ')]),
  );
  const blobs = lines('cat-file', '--batch-all-objects', '--batch-check').filter((line) =>
    line.includes('blob'),
  );
  assert.deepEqual(
    new Set(blobs.map((line) => line.split(' ')[0])),
    new Set(files.map(([, id]) => id)),
  );
  return files.map(([ref, id, name]) => [`${ref}/${name}`, git('cat-file', 'blob', id!)]);
}

export async function purgeEverywhere(): Promise<void> {
  const top = scratch();
  const server = await gitServer(join(top, 'server'));
  const bucket = await Bucket.open();
  const anchor = await AnchorProcess.start(join(top, 'all/anchor'));
  try {
    const device = (name: string): Device => {
      mkdirSync(join(top, 'all', name));
      return new InProcessDevice(join(top, 'all', name), name).with(BUCKET_KEYS);
    };
    const [ann, ben, cem] = [device('ann'), device('ben'), device('cem')];
    ann.write('other.md', 'Stays.\n');
    ann.write('private/SECRET-name.md', '---\npin: SECRET-field\n---\nA SECRET-line.\n');
    ann.write('private/scan.bin', binaryWith('SECRET-binary', 300_000));
    await ann.json(['init', '--no-recovery-key']);
    const { result } = await ann.json(['commit', '-m', 'SECRET-message']);
    await ann.json(['set', 'private/SECRET-name.md', 'key=SECRET-strong', '--strong']);
    await ann.json(['remote', 'add', 'git', server.create('notes.git')]);
    await ann.json(['remote', 'add', 'bucket', bucket.address]);
    await ann.json(['anchors', 'add', anchor.address, '--timeout', '30s']);
    const admit = async (one: Device): Promise<void> => {
      await ann.json(['invite', '--act', 'write', '--out', join(top, one.name)]);
      await one.json(['join', join(top, one.name), '.']);
    };
    await ann.json(['sync']);
    await admit(ben);
    await ben.json(['sync']);
    const search = (): string[] => {
      const files = [
        ...filesBelow(join(top, 'all')),
        ...prunedGitFiles(join(top, 'server/notes.git')),
        ...[...bucket.files].map(([name, bytes]): NamedBytes => [`bucket/${name}`, bytes]),
      ];
      return findSecrets(files, SECRET, storageKeysIn(join(top, 'all')));
    };
    for (const place of ['ann', 'ben', 'anchor', 'refs', 'bucket']) {
      const words = new Set(
        search()
          .filter((at) => at.startsWith(place))
          .map((at) => at.split(': ')[1]),
      );
      assert.ok(words.size >= 6, `${place} has only ${[...words].join()}`);
    }

    await ann.json(['purge', 'private', '--yes', '--timeout', '30s']);
    await ann.json(['purge', '--message', String(result?.['commit']), '--yes', '--timeout', '30s']);
    await ben.json(['sync']);
    await admit(cem);
    const ticket = join(top, cem.name);
    assert.match(readFileSync(ticket, 'utf8'), /^wn-ticket-3\./);
    await eventually('the anchor has erased', () => anchorIsClean(join(top, 'all/anchor')));
    assert.deepEqual(search(), []);
    for (const one of [ann, ben, cem]) {
      await one.json(['fsck', '--full']);
      assert.equal(readFileSync(join(one.root, 'other.md'), 'utf8'), 'Stays.\n');
    }
  } finally {
    await anchor.stop('SIGKILL');
    await server.close();
    bucket.close();
    discard(top);
  }
}

function anchorIsClean(root: string): boolean {
  try {
    return findSecrets(filesBelow(root), SECRET).length === 0;
  } catch {
    // A file was replaced during the search.
    return false;
  }
}
