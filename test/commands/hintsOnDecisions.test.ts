/** Hints that need rare circumstances: equal beginnings of ids, absent voters, long receipts. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { STRONG_RECEIPT_BYTES_MAX } from '../../src/consensus/limits.js';
import { ID_PREFIX_CHARS_MIN } from '../../src/core/limits.js';
import { tryLock } from '../../src/node/disk/lock.js';
import { removeFolder } from '../conform/tempdir.js';
import { AnchorProcess } from '../support/anchor.js';
import { expectFollowed } from './followHints.js';
import type { Json, Machine } from './machine.js';
import { recoverable } from './recoverable.js';

const TASK = 'tasks/1.md';

describe('a hint in rare circumstances', function () {
  this.timeout(120_000);
  let root: string;
  let desk: Machine;
  let lap: Machine;
  let anchors: AnchorProcess[] = [];
  let unpatch = (): void => undefined;

  beforeEach(async () => {
    ({ root, desk, lap } = await recoverable('write,strong'));
  });
  afterEach(async () => {
    unpatch();
    for (const anchor of anchors) await anchor.stop('SIGKILL');
    anchors = [];
    removeFolder(root);
  });

  async function startAnchor(): Promise<AnchorProcess> {
    const folder = join(root, `anchor-${anchors.length}`);
    fs.mkdirSync(folder, { mode: 0o700 });
    const anchor = await AnchorProcess.start(folder);
    anchors.push(anchor);
    return anchor;
  }

  /** Makes files until the ids of two begin alike. Returns that beginning. */
  async function sharedPrefix(round = 0): Promise<string> {
    for (let at = 0; at < 1_000; at++) desk.write(`${round}/${at}`, '');
    await desk.ok('commit', '--force');
    const { items } = await desk.ok('list', '--limit', '0');
    const begun: string[] = items.map(({ id }: Json) => id.slice(0, ID_PREFIX_CHARS_MIN)).sort();
    return begun.find((prefix, at) => prefix === begun[at + 1]) ?? sharedPrefix(round + 1);
  }

  it('leads from the beginning of two ids to each of them', async () => {
    const { failure } = await desk.run('show', await sharedPrefix());
    const longer = /^write more of it: (.*)$/.exec(failure?.hint ?? '')?.[1]?.split(', ') ?? [];
    assert.ok(longer.length >= 2, failure?.message);
    for (const prefix of longer) assert.ok((await desk.ok('show', prefix)).id.startsWith(prefix));
  });

  it('leads past a conflict in a text, which a strong commit of that text ends', async () => {
    desk.write('sum.md', 'Total: 100\n');
    await desk.ok('commit');
    await lap.ok('sync');
    desk.write('sum.md', 'Total: 250\n');
    await desk.ok('commit');
    lap.write('sum.md', 'Total: 375\n');
    await lap.ok('sync', '--commit');
    assert.equal((await lap.ok('conflicts')).total, 1);
    lap.write('sum.md', `${lap.read('sum.md')}More.\n`);
    await lap.ok('commit', '--strong');
    await expectFollowed(lap, [['conflicts sum.md --resolve theirs', 'conflicts']]);
    assert.equal((await lap.ok('conflicts')).total, 0);
  });

  it('leads to a commit that counts, though its receipt is too long', async () => {
    // The same module instance that commands use.
    const { Ledger } = await import('../../src/consensus/ledger/ledger.js');
    const { receipt } = Ledger.prototype;
    unpatch = () => void (Ledger.prototype.receipt = receipt);
    // Stands for thousands of changes of the group, which a receipt has to prove.
    Ledger.prototype.receipt = async function (...asked) {
      const made = await receipt.apply(this, asked);
      const entry = { ...made.proof.entry, data: new Uint8Array(STRONG_RECEIPT_BYTES_MAX / 4) };
      return { ...made, history: Array.from({ length: 4 }, () => ({ ...made.proof, entry })) };
    };
    const result = await desk.ok('set', TASK, 'by=desk', '--strong');
    assert.deepEqual([result.outcome, result.receipt], ['accepted', undefined]);
    await expectFollowed(desk, [
      [`show ${TASK} --receipt`, 'too_large', /wn show --strong PATH/, `show --strong ${TASK}`],
    ]);
  });

  it('leads to a fresh receipt once the voters sign', async () => {
    await lap.ok('set', TASK, 'by=lap', '--strong');
    const { ConsensusClient } = await import('../../src/app/group/client.js');
    const { attest } = ConsensusClient.prototype;
    unpatch = () => void (ConsensusClient.prototype.attest = attest);
    ConsensusClient.prototype.attest = function (...asked) {
      const isVoter = this.repository.location.root === desk.folder;
      return isVoter ? Promise.resolve([]) : attest.apply(this, asked);
    };
    const line = `show ${TASK} --receipt --strong`;
    await expectFollowed(lap, [
      [`${line} --timeout 2s`, 'no_quorum', /try again later/, () => (unpatch(), line)],
    ]);
  });

  it('leads to the group from a copy without remotes', async () => {
    await expectFollowed(lap, [
      ['remote remove origin'],
      [
        `claim ${TASK}`,
        'no_quorum',
        /add a remote that does: wn remote add/,
        () => lap.ok('remote', 'add', 'desk', desk.folder),
      ],
    ]);
  });

  it('leads to a voter that had been kept from voting', async () => {
    const anchor = await startAnchor();
    await desk.ok('invite', '--act', 'read', '--via', desk.folder, '--out', '../for-anchor');
    const { workspace } = await desk.ok('anchor', 'allow', '../for-anchor', '--root', anchor.root);
    const strong = join(anchor.root, workspace, '.wn/strong');
    fs.mkdirSync(strong, { recursive: true });
    const release = await tryLock(join(strong, 'lock'));
    const add = `anchors add ${anchor.address}`;
    await expectFollowed(desk, [
      [
        `${add} --timeout 5s`,
        'no_quorum',
        /to check, run the command again/,
        () => (release?.(), `${add} --timeout 60s`),
      ],
    ]);
  });

  it('leads a founder that votes to ordinary commits, and to an answer later', async () => {
    const anchor = await startAnchor();
    await desk.ok('anchors', 'add', anchor.address, '--keep-founder', '--timeout', '60s');
    await anchor.stop('SIGTERM');
    const show = `show --strong ${TASK} --timeout`;
    await expectFollowed(desk, [
      [
        `${show} 1s`,
        'no_quorum',
        /still read this copy and make ordinary commits/,
        `set ${TASK} k=1`,
      ],
      [
        `${show} 1s`,
        'no_quorum',
        /try again later/,
        async () => {
          anchors.push(await anchor.again());
          return `${show} 60s`;
        },
      ],
    ]);
  });

  it('leads to the removal of a voter once the others answer', async () => {
    const [staying, leaving] = [await startAnchor(), await startAnchor()];
    for (const { address } of [staying, leaving]) {
      await desk.ok('anchors', 'add', address, '--keep-founder', '--timeout', '60s');
    }
    await staying.stop('SIGTERM');
    await expectFollowed(desk, [
      [
        'anchors remove anchor-2 --timeout 10s',
        'no_quorum',
        /run this again once the others answer/,
        async () => {
          anchors.push(await staying.again());
          return 'anchors remove anchor-2 --timeout 60s';
        },
      ],
    ]);
    assert.equal((await desk.ok('anchors', 'status')).members.length, 2);
  });
});
