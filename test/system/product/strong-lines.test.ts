/** Strong commits decided elsewhere, over the connections that syncs use, by real processes. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import * as fs from 'node:fs';
import type { Server, Socket } from 'node:net';
import { join } from 'node:path';
import { onlyDocument, ROOT, type Document } from '../../support/program.js';
import { skip } from '../../support/skip.js';
import { Sshd, whyNoSshd } from '../support/sshd.js';
import { PRODUCT_TEST_MS, type Device } from '../../support/device.js';
import { serveGroup, wireTo, type ServedGroup } from './servedgroup.js';

describe('a group asked from another device', function () {
  this.timeout(2 * PRODUCT_TEST_MS);
  let group: ServedGroup;
  let folder: string;
  let desk: Device;
  let lap: Device;
  let address: string;

  before(async () => {
    group = await serveGroup();
    ({ folder, desk, lap, address } = group);
  });
  after(() => group.stop());

  const tokenOf = ({ result }: Document): number => Number(result?.['token']);

  it('has one winner, whoever asks', async () => {
    const token = tokenOf(await lap.json(['claim', 'a.md']));
    assert.ok(token > 0);
    await desk.refuses(['claim', 'a.md'], 14, 'conflict');
    await desk.json(['claim', 'b.md']);
    await lap.refuses(['claim', 'b.md'], 14, 'conflict');
    await lap.json(['release', 'a.md']);
    assert.ok(tokenOf(await desk.json(['claim', 'a.md'])) > token);
  });

  it('expects what stands there now, not what this copy has last heard', async () => {
    await desk.json(['set', 'd.md', 'owner=ann', '--strong']);
    await lap.json(['set', 'd.md', 'owner=bob', '--strong', '--expect', 'd.md#owner=ann']);
    await lap.refuses(
      ['set', 'd.md', 'owner=cat', '--strong', '--expect', 'd.md#owner=ann'],
      14,
      'conflict',
    );
  });

  it('is known by whoever syncs, with nobody asked', async () => {
    const shown = async (): Promise<string> => (await lap.run(['show', 'b.md'])).stdout;
    assert.match(await shown(), /claimed by/);
    await desk.json(['release', 'b.md']);
    await lap.json(['sync']);
    assert.doesNotMatch(await shown(), /claimed by/);
  });

  it('never calls failed what counts, wherever the line is cut', async () => {
    const wire = await Cuttable.before(address);
    await lap.json(['remote', 'add', 'origin', wire.address]);
    try {
      await lap.json(['claim', 'd.md']);
      const whole = wire.answered;
      await lap.json(['release', 'd.md']);
      const ends = new Set<string>();
      for (const left of [0, 60, 200, 500, 1_200]) {
        wire.cutAfter(whole - left);
        const { status, stdout } = await lap.run(['--json', 'claim', 'd.md', '--timeout', '2s']);
        wire.cutAfter(Infinity);
        const code = onlyDocument(stdout).error?.code ?? 'claimed';
        ends.add(code);
        assert.equal(status, code === 'claimed' ? 0 : 13, stdout);
        // An unknown outcome can be settled. After any other failure, the request had no effect.
        if (code === 'unknown_outcome') await lap.json(['commit', '--resume']);
        const owner = code === 'no_quorum' ? desk : lap;
        if (owner === desk) await desk.json(['claim', 'd.md']);
        await owner.json(['release', 'd.md']);
      }
      assert.ok(ends.has('unknown_outcome'), [...ends].join());
    } finally {
      await wire.stop();
      await lap.json(['remote', 'add', 'origin', address]);
    }
  });

  it('is asked over ssh, past a remote that is gone', async function () {
    const why = whyNoSshd();
    if (why !== null) skip(this, why);
    const sshd = await Sshd.start(join(folder, 'sshd'));
    try {
      const script = join(folder, 'wn-of-desk');
      const run = `WN_HOME='${desk.home}' exec '${process.execPath}' '${ROOT}/bin/wn.js' "$@"`;
      fs.writeFileSync(script, `#!/bin/sh\n${run}\n`, { mode: 0o755 });
      const over = lap.with({ WN_SSH_COMMAND: sshd.command() });
      const gone = address.replace(/:\d+\//, ':1/');
      await over.json(['remote', 'add', 'origin', gone]);
      await over.json(['remote', 'add', 'desk', sshd.url(desk.root), '--serve-command', script]);
      assert.ok(tokenOf(await over.json(['claim', 'e.md', '--timeout', '1m'])) > 0);
      await desk.refuses(['claim', 'e.md'], 14, 'conflict');
    } finally {
      await sshd.stop();
    }
  });
});

/** A connection that is cut once the server has sent so much. */
class Cuttable {
  answered = 0;
  private most = Infinity;

  private constructor(
    private readonly server: Server,
    readonly address: string,
  ) {}

  static async before(address: string): Promise<Cuttable> {
    const wired = await wireTo(address, (near, far) => wire.join(near, far));
    const wire = new Cuttable(wired.server, wired.address);
    return wire;
  }

  cutAfter(bytes: number): void {
    this.most = bytes;
  }

  private join(near: Socket, far: Socket): void {
    this.answered = 0;
    const cut = (): void => {
      near.destroy();
      far.destroy();
    };
    for (const socket of [near, far]) socket.on('error', cut).on('close', cut);
    near.pipe(far);
    far.on('data', (bytes: Buffer) => {
      this.answered += bytes.byteLength;
      if (this.answered > this.most) cut();
      else near.write(bytes);
    });
  }

  async stop(): Promise<void> {
    this.server.close();
    await once(this.server, 'close');
  }
}
