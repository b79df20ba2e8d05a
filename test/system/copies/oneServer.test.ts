/** The README's first screen, and strong commits, through a real `sshd` whose host has only nvm's Node.js. */
import assert from 'node:assert/strict';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { splitWords } from '../../../src/core/text/shellWords.js';
import { NOT_INSTALLED_TEXT } from '../../../src/node/ssh/hostLauncher.js';
import { Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { skip } from '../../support/skip.js';
import { keygen, Sshd, whyNoSshd } from '../support/sshd.js';

describe('one SSH server with only Node.js', function () {
  this.timeout(PRODUCT_TEST_MS);
  let folder: string;
  let home: string;
  let sshd: Sshd;
  let desk: Device;
  let lap: Device;
  let url: string;

  const read = (...path: string[]): string => fs.readFileSync(join(...path), 'utf8');
  const device = (name: string): Device => {
    fs.mkdirSync(join(folder, name));
    return new Device(join(folder, name), name).with({ WN_SSH_COMMAND: sshd.command() });
  };
  const hinted = (text: string, command: RegExp): readonly string[] =>
    splitWords(command.exec(text)?.[1] ?? assert.fail(text));
  const draw = async (by: Device): Promise<number> => {
    const { result } = await by.json(['set', 'n.md', 'build++', '--strong', '--timeout', '2m']);
    return (result?.['values'] as { build: number }).build;
  };
  /** The commands that the server has got since the last call. */
  const commands = (): string[] => {
    const lines = read(home, 'commands').split('\n').slice(0, -1);
    fs.writeFileSync(join(home, 'commands'), '');
    return lines;
  };

  before(async function () {
    const why = whyNoSshd();
    if (why !== null) skip(this, why);
    folder = scratch();
    home = join(folder, 'server');
    const links = { 'path/sh': '/bin/sh', '.nvm/versions/node/v26.9.0/bin/node': process.execPath };
    for (const [path, target] of Object.entries(links)) {
      fs.mkdirSync(dirname(join(home, path)), { recursive: true });
      fs.symlinkSync(target, join(home, path));
    }
    // Stands for the login shell, with a start-up file that prints text.
    const login = `printf '%s\\n' "$SSH_ORIGINAL_COMMAND" >> ~/commands; echo Welcome; eval "$SSH_ORIGINAL_COMMAND"`;
    fs.writeFileSync(join(home, 'login'), login);
    sshd = await Sshd.start(join(folder, 'sshd'), [
      `SetEnv HOME=${home} PATH=${home}/path SHELL=none`,
    ]);
    const key = read(sshd.folder, 'user.pub');
    fs.writeFileSync(join(sshd.folder, 'authorized'), `command="sh ${home}/login" ${key}`);
    url = sshd.url('/~/notes');
    [desk, lap] = [device('desk'), device('lap')];
    desk.write('n.md', '---\nbuild: 0\n---\n');
    await desk.json(['init']);
    await desk.json(['commit', '-m', 'import']);
  });
  after(async () => {
    await sshd?.stop();
    if (folder !== undefined) discard(folder);
  });

  it('gets wn and a copy by the command that the error names', async () => {
    // A tester's own wn in a folder such as /usr/local/bin would answer. This file comes first in the
    // search, and answers as a host without wn does.
    const standIn = join(home, '.wn-program/wn.cjs');
    fs.mkdirSync(dirname(standIn));
    const answer = JSON.stringify(NOT_INSTALLED_TEXT);
    fs.writeFileSync(standIn, `console.error(${answer}); process.exitCode = 127;`);
    const text = await desk.refuses(['clone', '.', url], 15, 'unreachable');
    assert.match(commands()[0] ?? '', /^wn receive-copy /);
    const { result } = await desk.json(hinted(text, /wn (clone .* --install)/));
    assert.equal((result?.['installed'] as { path: string }).path, join(home, '.wn-program/wn'));
    assert.equal(read(home, 'notes/n.md'), read(desk.root, 'n.md'));
  });

  it('syncs with one command there, also after nvm has switched versions', async () => {
    const versions = join(home, '.nvm/versions/node');
    fs.renameSync(join(versions, 'v26.9.0'), join(versions, 'v28.0.0'));
    commands();
    desk.write('a.md', 'one\n');
    await desk.json(['sync', '-m', 'my edits']);
    assert.equal(read(home, 'notes/a.md'), 'one\n');
    assert.equal(commands().length, 1);
  });

  it('serves the next device without a flag', async () => {
    await lap.json(['clone', url, '.', '--grant']);
    assert.equal(commands()[0], "wn serve --stdio ~/'notes'");
    assert.equal(read(lap.root, 'a.md'), 'one\n');
  });

  it('is where a plain ticket leads, and where its right is renewed', async () => {
    const [ben, ticket] = [device('ben'), join(folder, 'ticket')];
    await desk.json(['invite', '--act', 'read', '--out', ticket]);
    await ben.json(['join', ticket, '.']);
    assert.equal(read(ben.root, 'a.md'), 'one\n');
    const { result } = await ben.json(['request']);
    await desk.json(['cap', 'grant', String(result?.['request'])]);
    ben.write('b.md', 'ben\n');
    await ben.json(['sync', '-m', 'mine']);
    assert.equal(read(home, 'notes/b.md'), 'ben\n');
  });

  it('takes in a folder that wn init has made a second workspace', async () => {
    const second = device('second');
    second.write('own.md', 'mine\n');
    await second.json(['init']);
    await second.json(['commit', '-m', 'import']);
    await second.json(['remote', 'add', 'origin', url]);
    const text = await second.refuses(['pull'], 12, 'denied');
    assert.match(text, /holds another workspace/);
    await second.json(hinted(text, /wn (clone .* --fresh)/));
    await second.json(['sync', '-m', 'mine']);
    assert.deepEqual([read(home, 'notes/own.md'), read(second.root, 'a.md')], ['mine\n', 'one\n']);
  });

  it('decides after the command that the error names, and keeps claims', async () => {
    await desk.json(['claim', 'a.md', '--for', '1h']);
    let text = '';
    // The hint needs the server's answer, which a slow machine may not give in time.
    for (let seconds = 2; !text.includes('anchors add') && seconds < 100; seconds *= 2) {
      const { stderr } = await lap.run(['show', 'n.md', '--strong', `--timeout=${seconds}s`]);
      text = stderr;
    }
    const { result } = await desk.json(hinted(text, /wn (anchors add .*)/));
    assert.deepEqual([result?.['remote'], result?.['ssh']], ['origin', true]);
    await lap.refuses(['claim', 'a.md', '--timeout', '2m'], 14, 'conflict');
    assert.deepEqual((await Promise.all([draw(desk), draw(lap)])).sort(), [1, 2]);
    const status = await lap.json(['anchors', 'status', '--timeout', '2m']);
    const [member] = status.result?.['members'] as { address: string; state: string }[];
    assert.deepEqual([member?.address, member?.state], [url, 'leader']);
    const invited = await desk.json(['invite', '--act', 'write,strong']);
    assert.deepEqual(invited.result?.['addresses'], [url]);
  });

  it('tells two copies of one account apart', async () => {
    const second = sshd.url('/~/second');
    const decider = async (): Promise<unknown> =>
      (await desk.json(['invite', '--act', 'read'])).result?.['addresses'];
    await desk.json(['clone', '.', second]);
    await desk.json(['anchors', 'add', second, '--timeout', '2m']);
    assert.deepEqual(await decider(), [second]);
    await desk.json(['anchors', 'add', url, '--timeout', '2m']);
    assert.deepEqual(await decider(), [url]);
  });

  it('hands the decisions back, also through a key that may only sync', async () => {
    const key = join(folder, 'restricted');
    keygen(key, '');
    const line = `restrict,command="~/.wn-program/wn serve --stdio ~/notes" ${read(`${key}.pub`)}`;
    fs.appendFileSync(join(sshd.folder, 'authorized'), line);
    const restricted = desk.with({ WN_SSH_COMMAND: sshd.command(undefined, sshd.identity(key)) });
    await restricted.json(['anchors', 'add', '.', '--timeout', '2m']);
    assert.equal(await draw(desk.with({ WN_SSH_COMMAND: 'false' })), 3);
  });

  it('names another wn in the PATH only if that has another version', async () => {
    const other = join(home, 'path/wn');
    const noteWith = async (version: string): Promise<unknown> => {
      const answer = JSON.stringify({ ok: true, result: { version } });
      const script = `#!/bin/sh\n[ "$1" = --version ] && echo '${answer}' && exit\nexec ~/.wn-program/wn "$@"\n`;
      fs.writeFileSync(other, script, { mode: 0o755 });
      return (await desk.json(['clone', '.', url, '--install'])).result?.['note'];
    };
    assert.match(String(await noteWith('0.1.0')), /has another wn/);
    const own = String((await desk.json(['--version'])).result?.['version']);
    assert.doesNotMatch(String(await noteWith(own)), /has another wn/);
    fs.rmSync(other);
  });

  it('keeps a newer wn', async () => {
    const file = join(home, '.wn-program/wn.cjs');
    fs.renameSync(file, `${file}.real.cjs`);
    const newer = `if (process.argv[2] === '--version') console.log('{"ok":true,"result":{"version":"10.0.0"}}'); else require('./wn.cjs.real.cjs');`;
    fs.writeFileSync(file, newer);
    const { result } = await desk.json(['clone', '.', url, '--install']);
    assert.match(String(result?.['note']), /keeps its wn 10\.0\.0/);
    assert.equal(read(file), newer);
  });
});
