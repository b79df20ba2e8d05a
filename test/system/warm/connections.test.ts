/** The warm process uses a connection again, and replaces one that no longer works. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { allow, AnchorProcess, eventually, textOf } from '../../support/anchor.js';
import { discard, scratch, twoDevices, type Device } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { needs } from '../../support/needs.js';
import { skip } from '../../support/skip.js';
import { familyOf } from '../../support/usage.js';
import { served, Sshd, whyNoSshd } from '../support/sshd.js';
import { openFilesOf, untilEnded, WarmProbe } from '../support/warmProbe.js';

describe('the connections of the warm process', () => {
  let folder: string;
  let probe: WarmProbe;
  let desk: Device;
  let lap: Device;
  let edits = 0;

  /** Commits an edit, and sends it to the remote `far`. */
  async function send(warm: Device): Promise<void> {
    warm.write('b.md', `${++edits}\n`);
    const { stderr } = await probe.runs('warm', warm, ['sync', 'far', '-m', 'edit']);
    assert.equal(stderr, '');
  }

  /** On a busy machine, the ping may be late, and the process then rightly connects again. */
  async function untilReused(warm: Device, connection: () => unknown): Promise<void> {
    await eventually('a sync uses the last connection', async () => {
      const before = connection();
      await send(warm);
      return before !== undefined && connection() === before;
    });
  }

  before(function () {
    needs(this, 'Linux');
  });
  beforeEach(async () => {
    [folder, probe] = [scratch(), new WarmProbe()];
    [desk, lap] = await twoDevices(folder, InProcessDevice);
  });
  afterEach(async () => {
    await probe.close();
    discard(folder);
  });

  it('to an anchor', async () => {
    const root = join(folder, 'anchor');
    const workspace = await allow(root, desk, join(folder, 'for-anchor'));
    let anchor = await AnchorProcess.start(root);
    try {
      for (const device of [desk, lap])
        await device.json(['remote', 'add', 'far', `${anchor.address}/${workspace}`]);
      await desk.json(['sync', 'far']);
      const warm = probe.warm(lap);
      await probe.untilWarm(warm);
      const port = anchor.port.toString(16).toUpperCase().padStart(4, '0');
      // The local addresses of the open connections to the anchor's port.
      const open = new RegExp(`\\S+(?= 0100007F:${port} 01 )`, 'g');
      const connections = () => textOf('/proc/net/tcp').match(open)?.join();
      await untilReused(warm, connections);

      await anchor.stop('SIGKILL');
      anchor = await anchor.again();
      await send(warm);

      // A stopped anchor leaves its connections open, like a machine that has lost its network.
      await untilReused(warm, connections);
      const dead = connections()!;
      anchor.signal('SIGSTOP');
      const sending = send(warm);
      await eventually(
        'the process connects again',
        () => ![undefined, dead].includes(connections()),
      );
      anchor.signal('SIGCONT');
      await sending;

      await desk.json(['pull', 'far']);
      assert.equal(textOf(join(desk.root, 'b.md')), `${edits}\n`);
      await lap.json(['down']);
      await untilEnded(probe.pid);
    } finally {
      await anchor.stop('SIGKILL');
    }
  });

  describe('by SSH', () => {
    let sshd: Sshd;
    let warm: Device;
    /** The process ids of `wn serve` on the server. */
    const servers = (): number[] =>
      textOf(join(folder, 'servers')).split('\n').slice(0, -1).map(Number);
    const lastServer = (): number | undefined => servers().at(-1);
    /** The process of sshd that has started a server. */
    const loginOf = (pid: number): number =>
      Number(/^PPid:\s+(\d+)/m.exec(textOf(`/proc/${pid}/status`))?.[1]);

    beforeEach(async function () {
      const why = whyNoSshd();
      if (why !== null) skip(this, why);
      sshd = await Sshd.start(join(folder, 'sshd'));
      const command = served(folder, desk);
      const script = textOf(command).replace('\n', () => `\necho $$ >> ${folder}/servers\n`);
      fs.writeFileSync(command, script);
      await lap.json(['remote', 'add', 'far', sshd.url(desk.root), '--serve-command', command]);
      // As in CI, nobody could be asked.
      warm = probe.warm(lap).with({ WN_SSH_COMMAND: sshd.command(), CI: 'true' });
      await probe.untilWarm(warm);
      // Without an open login, ssh may ask.
      await probe.runs('cold', warm, ['sync', 'far']);
    });
    afterEach(() => sshd?.stop());

    it('while the server keeps no file open, and doctor and config tell of it', async () => {
      await untilReused(warm, lastServer);
      const server = lastServer()!;
      const held = () => [...openFilesOf(server), folderOf(server) ?? ''];
      await eventually('the copy is closed', () => !held().some((at) => at.includes(desk.root)));
      const said = /connection to far for \d+ minutes from now; an SSH login stays for 30 seconds/;
      assert.match((await warm.run(['config', 'core.sshPersist'])).stderr, said);
      assert.match((await warm.run(['doctor', '--json'])).stdout, said);
      await send(warm);
      assert.equal(textOf(join(desk.root, 'b.md')), `${edits}\n`);
    });

    it('unless an included file of the SSH settings now leads elsewhere', async () => {
      const [config, included] = [join(folder, 'config'), join(folder, 'included')];
      fs.writeFileSync(config, `Include ${included}\n`);
      fs.writeFileSync(included, '');
      const WN_SSH_COMMAND = sshd.command().replace(`'-F' 'none'`, `-F '${config}'`);
      warm = warm.with({ WN_SSH_COMMAND });
      await probe.runs('cold', warm, ['sync', 'far']);
      await untilReused(warm, lastServer);
      fs.writeFileSync(included, 'HostKeyAlias other\n');
      warm.write('c.md', 'c\n');
      assert.equal((await warm.run(['sync', 'far', '-m', 'c'])).status, 15);
      assert.equal(fs.existsSync(join(desk.root, 'c.md')), false);
    });

    it('if the login ends, or the folder on the server is replaced', async () => {
      await untilReused(warm, lastServer);
      process.kill(loginOf(lastServer()!), 'SIGKILL');
      await probe.runs('cold', warm, ['sync', 'far']);
      await send(warm);
      assert.equal(textOf(join(desk.root, 'b.md')), `${edits}\n`);

      await untilReused(warm, lastServer);
      const old = join(folder, 'old');
      fs.renameSync(desk.root, old);
      lap.write('c.md', 'c\n');
      const ends = [];
      for (const device of [warm, warm.with({ WN_KEEP_WARM: '0' })])
        ends.push((await device.run(['sync', 'far', '-m', 'c'])).status);
      assert.deepEqual(ends, [15, 15]);
      fs.renameSync(old, desk.root);

      await untilReused(warm, lastServer);
      fs.renameSync(desk.root, old);
      await desk.in(old).json(['clone', '.', desk.root]);
      await send(warm);
      assert.equal(textOf(join(desk.root, 'b.md')), `${edits}\n`);
    });

    it('unless ssh would keep a drive from being ejected', async () => {
      const home = fs.statSync(warm.env['HOME']!).dev;
      const drive = ['/dev', '/proc'].find((path) => fs.statSync(path).dev !== home)!;
      // The user's command may have relative paths, so ssh runs in the current folder.
      await send(warm.startedBy(['env', '-C', drive]));
      const folders = () => familyOf(probe.pid).flatMap((pid) => folderOf(pid) ?? []);
      await eventually('ssh ends', () => !folders().includes(drive), 20_000);
      await untilReused(warm, lastServer);
    });
  });
});

function folderOf(pid: number): string | null {
  try {
    return fs.readlinkSync(`/proc/${pid}/cwd`);
  } catch {
    return null; // ended meanwhile
  }
}
