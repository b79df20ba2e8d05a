/** `wn clone` to a host and from it, through a real OpenSSH server. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { parseRecoveryKey } from '../../../src/caps/recovery.js';
import { skip } from '../../support/skip.js';
import { keygen, served, Sshd, whyNoSshd } from '../support/sshd.js';
import { Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';

const ODD_NAME = 'my "notes"/it’s $HOME; `id` *!\'';

describe('clone over ssh', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let sshd: Sshd;
  let desk: Device;
  let server: Device;
  let program: string;
  let url: string;

  const clone = (...words: string[]): string[] => ['clone', ...words, '--serve-command', program];
  const read = (...path: string[]): string => fs.readFileSync(join(...path), 'utf8');
  const device = (name: string, ssh = sshd.command()): Device =>
    new Device(folder, name, folder).with({ WN_SSH_COMMAND: ssh });

  before(async function () {
    const why = whyNoSshd();
    if (why !== null) skip(this, why);
    folder = scratch();
    sshd = await Sshd.start(join(folder, 'sshd'));
    desk = device('desk').in(join(folder, 'desk'));
    server = new Device(join(sshd.folder, ODD_NAME), 'server', folder);
    program = served(folder, server);
    url = sshd.url(`/~/${ODD_NAME}`);
    desk.write('a.md', 'one\n');
    await desk.json(['init']);
    await desk.json(['commit']);
  });
  after(async () => {
    await sshd?.stop();
    if (folder !== undefined) discard(folder);
  });

  it('fetches a copy with the recovery key alone, and doesn’t store the key', async () => {
    const key = join(folder, 'recovery');
    const host = new Device(join(sshd.folder, 'left'), 'server', folder);
    host.write('a.md', 'one\n');
    await host.json(['init', '--recovery-key', key]);
    await host.json(['commit']);
    const words = ['recover', '--key', key, sshd.url('/~/left'), '--serve-command', program];
    await device('fresh').json(words);
    const fresh = device('fresh').in(join(folder, 'left'));
    assert.equal(read(fresh.root, 'a.md'), 'one\n');
    fresh.write('b.md', 'two\n');
    await fresh.json(['sync', '-m', 'back']);
    await host.json(['show', 'b.md']);
    const seed = Buffer.from(parseRecoveryKey(read(key)).seed);
    for (const name of fs.readdirSync(fresh.root, { recursive: true, encoding: 'utf8' })) {
      const file = join(fresh.root, name);
      if (!fs.statSync(file).isFile()) continue;
      for (const form of [seed, seed.toString('hex'), read(key).split('key: ')[1]!.trim()])
        assert.ok(!fs.readFileSync(file).includes(form), name);
    }
  });

  it('says how to install a missing wn, and adds no remote', async () => {
    const words = ['clone', '.', url, '--serve-command', join(folder, 'missing')];
    assert.match(await desk.refuses(words, 15, 'unreachable'), /npm install -g/);
    assert.match(read(desk.root, '.wn/config'), /"remotes":\s*\[\]/);
  });

  it('makes the copy there, keeps the files that were there, and adds the remote', async () => {
    server.write('own.md', 'mine\n');
    const { result } = await desk.json(clone('.', url));
    assert.deepEqual(result?.['remote'], { name: 'origin', url });
    assert.equal((result['folder'] as { newHere: number }).newHere, 1);
    assert.equal(read(server.root, 'a.md'), 'one\n');
    await server.json(['commit']);
    await desk.json(['sync']);
    assert.equal(read(desk.root, 'own.md'), 'mine\n');
  });

  it('fills a wiped folder again, also without an ssh program', async () => {
    fs.rmSync(server.root, { recursive: true });
    const user = device('user').in(join(folder, 'user'));
    user.write('.ssh/known_hosts', sshd.knownHost);
    user.write('.ssh/id_ed25519', read(sshd.folder, 'user'));
    const env = { WN_SSH_COMMAND: '', SSH_AUTH_SOCK: '', PATH: user.root, HOME: user.root };
    const { result } = await desk.with(env).json(clone('.', url));
    assert.deepEqual(
      [result?.['remote'], result?.['granted']],
      [{ name: 'origin', url }, undefined],
    );
    assert.equal(read(server.root, 'own.md'), 'mine\n');
  });

  it('refuses the account’s home, and the folder of another workspace', async () => {
    assert.match(await desk.refuses(clone('.', sshd.url('/~')), 2, 'usage'), /account’s keys/);
    await server.in(folder).json(['init', 'other']);
    await desk.refuses(clone('.', sshd.url(join(folder, 'other'))), 1, 'exists');
  });

  it('refuses the workspace itself, also behind a link', async () => {
    const own = server.in(join(folder, 'own'));
    own.write('a.md', 'one\n');
    await own.json(['init']);
    fs.symlinkSync(own.root, join(folder, 'link'));
    const bySsh = own.with({ WN_SSH_COMMAND: sshd.command() });
    for (const name of ['own', 'link']) {
      const said = await bySsh.refuses(clone('.', sshd.url(join(folder, name))), 2, 'usage');
      assert.match(said, /is the folder that you want to clone/);
    }
    assert.match(read(own.root, '.wn/config'), /"remotes":\s*\[\]/);
  });

  it('gives neither a right nor a copy through a key that may only serve', async () => {
    const key = join(folder, 'restricted');
    keygen(key, '');
    const line = `restrict,command="${served(folder, desk)} serve --stdio ${desk.root}" ${read(`${key}.pub`)}`;
    fs.appendFileSync(join(sshd.folder, 'authorized'), line);
    const ssh = sshd.command(undefined, sshd.identity(key));
    const asking = clone(sshd.url(desk.root), 'no', '--grant');
    assert.match(await device('guest', ssh).refuses(asking, 12, 'denied'), /may only run wn serve/);
    await desk
      .with({ WN_SSH_COMMAND: ssh })
      .refuses(clone('.', sshd.url(join(folder, 'no'))), 12, 'denied');
    assert.equal(fs.existsSync(join(folder, 'no')), false);
  });

  it('gets a lasting right for a new device, but only if asked to', async () => {
    assert.match(await device('lap').refuses(clone(url, 'lap'), 12, 'denied'), /--grant/);
    const { result } = await device('lap').json(clone(url, 'lap', '--grant'));
    const { act, expires } = result?.['granted'] as { act: string[]; expires: string | null };
    assert.deepEqual([act.includes('strong'), expires], [true, null]);
    const lap = device('lap').in(join(folder, 'lap'));
    lap.write('b.md', 'two\n');
    await lap.json(['sync', '-m', 'b']);
    await desk.json(['sync']);
    assert.equal(read(desk.root, 'b.md'), 'two\n');
  });
});
