/** What scripts can’t do to an anchor: send it signals, forge certificates, refuse a change. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { ConsensusClient } from '../../../src/app/group/client.js';
import { Ledger } from '../../../src/consensus/ledger/ledger.js';
import type { SettledEntry } from '../../../src/consensus/ledger/ledgerIndex.js';
import { decodeLedgerRecord, encodeLedgerRecord } from '../../../src/consensus/ledger/records.js';
import { expectFollowed } from '../../commands/followHints.js';
import { Machine, type Json, type Server } from '../../commands/machine.js';
import { recoverable } from '../../commands/recoverable.js';
import { removeFolder } from '../../conform/tempdir.js';
import { eventually } from '../../support/anchor.js';
import { Authority } from '../../support/authority.js';

const HERE = '127.0.0.1:0';

/** The group refuses all requests, as it does while other members change it. */
function refusing(reason: 'joint' | 'member'): () => void {
  const { settle } = ConsensusClient.prototype;
  const outcome = { outcome: 'rejected', reason, winner: null } as const;
  ConsensusClient.prototype.settle = (requests) =>
    Promise.resolve(
      requests.map(() => ({ index: 1, hlc: 0n, outcome }) as unknown as SettledEntry),
    );
  return () => {
    ConsensusClient.prototype.settle = settle;
  };
}

describe('an anchor in this process', () => {
  let root: string;
  let desk: Machine;
  let server: Server | undefined;

  beforeEach(async () => {
    ({ root, desk } = await recoverable('write,strong'));
    fs.mkdirSync(join(root, 'anchor'), { mode: 0o700 });
  });
  afterEach(async () => {
    await server?.stop();
    removeFolder(root);
  });

  async function start(listen = HERE, ...flags: readonly string[]): Promise<Server> {
    const line = ['anchor', '--root', '../anchor', '--listen', listen, '--http', HERE, ...flags];
    return (server = await desk.serve(...line));
  }

  it('reads its owners again at SIGHUP', async () => {
    const setOwner = async (machine: Machine): Promise<void> => {
      const owners = [(await machine.ok('id')).device];
      desk.write('../anchor/anchor.json', JSON.stringify({ owners }));
      process.emit('SIGHUP', 'SIGHUP');
    };
    await setOwner(new Machine(root, 'stranger'));
    const add = `anchors add ${(await start()).address}`;
    await expectFollowed(desk, [[add, 'denied', /to owners in its anchor\.json/, setOwner]]);
  });

  it('renews the board’s certificate at SIGHUP, and keeps it if the new one is broken', async () => {
    const authority = new Authority();
    const [certFile, keyFile] = [join(root, 'cert.pem'), join(root, 'key.pem')];
    const issue = (): void => {
      const { cert, key } = authority.issue({ names: ['127.0.0.1'] });
      fs.writeFileSync(certFile, cert);
      fs.writeFileSync(keyFile, key);
    };
    issue();
    const flags = ['--board', HERE, '--tls-cert', certFile, '--tls-key', keyFile];
    const { board }: Json = await start(HERE, ...flags);
    const shownAfterSignal = async (): Promise<string> => {
      process.emit('SIGHUP', 'SIGHUP');
      const port = Number(new URL(board).port);
      const line = connect({ port, host: '127.0.0.1', ca: authority.cert });
      await once(line, 'secureConnect');
      const { fingerprint256 } = line.getPeerCertificate();
      line.destroy();
      return fingerprint256;
    };
    const first = await shownAfterSignal();
    fs.writeFileSync(certFile, 'half written');
    assert.equal(await shownAfterSignal(), first);
    issue();
    assert.notEqual(await shownAfterSignal(), first);
    assert.match((await server?.stop())?.notices ?? '', /"not_reloaded","why":"no certificate/);
  });

  it('leaves the group once another change of the group has ended', async () => {
    await desk.ok('anchors', 'add', (await start()).address);
    const second = await desk.serve(
      'anchor',
      '--root',
      '../second',
      '--listen',
      HERE,
      '--http',
      HERE,
    );
    await desk.ok('anchors', 'add', second.address);
    const remove = 'anchors remove anchor-2';
    let accept = refusing('member');
    await expectFollowed(desk, [
      [remove, 'conflict', /see who votes: wn anchors status/, 'anchors status'],
      () => {
        accept();
        accept = refusing('joint');
      },
      [remove, 'conflict', /try again in a moment/, () => accept()],
    ]).finally(() => (accept(), second.stop()));
    assert.equal((await desk.ok('anchors', 'status')).members.length, 1);
  });

  it('goes on voting when it is shown a forged certificate for a later entry', async () => {
    const { address } = await start();
    await desk.ok('anchors', 'add', address);
    /** Runs a shell line while the anchor is stopped. */
    const restartAfter = async (line: string): Promise<void> => {
      await server?.stop();
      execFileSync('sh', ['-ec', line], { cwd: join(root, 'anchor') });
      await start(address.split('@')[1]);
    };
    await restartAfter('cp -Rp . ../backup');
    for (const task of ['tasks/1.md', 'tasks/2.md']) await desk.ok('claim', task);
    // As when the whole disk is rolled back: files keep their inodes, and newer ones go away.
    // Raft's counter is a new file here, and its stamp would give the restore away.
    await restartAfter(
      'for f in $(find . -type f); do test -e ../backup/$f || rm $f; done; cp -R ../backup/. .; ' +
        'for f in $(find . -path "*/reached/raft-*"); do : > $f; done',
    );
    await eventually('it leads', async () => (await desk.ok('anchors', 'status')).leader !== null);
    const { records } = Ledger.prototype;
    const forge = (payload: Uint8Array): Uint8Array => {
      const record = decodeLedgerRecord(payload);
      if (record.record !== 'certificate') return payload;
      const { certificate } = record;
      const signatures = certificate.signatures.map((one) => ({
        ...one,
        sig: one.sig.toReversed(),
      }));
      return encodeLedgerRecord({ ...record, certificate: { ...certificate, signatures } });
    };
    Ledger.prototype.records = async function (...asked) {
      return (await records.apply(this, asked)).map(forge);
    };
    const { failure } = await desk.run('sync').finally(() => (Ledger.prototype.records = records));
    assert.match(failure?.message ?? '', /forged_signature/);
    assert.equal((await desk.ok('anchors', 'status')).members[0].state, 'leader');
    await desk.run('sync');
    assert.equal((await desk.ok('anchors', 'status')).members[0].state, 'voteless');
  });
});
