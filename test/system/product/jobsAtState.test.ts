/** Real workers run jobs with `--at` on exactly their state, and other jobs on current files. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { AnchorProcess, eventually, textOf } from '../../support/anchor.js';
import { type Device, discard, PRODUCT_TEST_MS, scratch } from '../../support/device.js';
import { InProcessDevice } from '../../support/inProcessDevice.js';
import { finished, ROOT, startWn } from '../../support/program.js';
import { skip } from '../../support/skip.js';

const LIST = 'find . -type f | sort | xargs grep -H .';

describe('a job’s files', function () {
  this.timeout(PRODUCT_TEST_MS);
  let top: string;
  let anchor: AnchorProcess;
  let desk: Device;
  let lap: Device;
  let host: Device;
  let worker: { child: ReturnType<typeof startWn>; end: Promise<unknown>; log: string };
  let jobs = 0;

  function startWorker(...flags: string[]): void {
    const env = { WN_HOME: host.home, WN_DIR: host.root, TMPDIR: join(top, 'tmp'), TOP: top };
    const child = startWn(['worker', '--slots', '2', '--http', '127.0.0.1:0', ...flags], { env });
    const started = (worker = { child, end: finished(child), log: '' });
    child.stderr.on('data', (text: Buffer) => (started.log += text.toString()));
  }

  async function restartWorker(signal: NodeJS.Signals, ...flags: string[]): Promise<void> {
    worker.child.kill(signal);
    await worker.end;
    startWorker(...flags);
  }

  async function commit(device: Device, files: Record<string, string>): Promise<void> {
    await device.json(['sync']);
    for (const [path, text] of Object.entries(files)) device.write(path, text);
    await device.json(['sync', '-m', 'change']);
  }

  async function submit(script: string, ...flags: string[]): Promise<string> {
    const name = `job${++jobs}`;
    await desk.json(['job', 'submit', '--name', name, ...flags, '--', 'sh', '-ec', script]);
    await desk.json(['sync']);
    return name;
  }

  async function endOf(name: string) {
    await desk.run(['job', 'logs', '-f', name]);
    const { state, reason, attempt } = (await desk.json(['job', 'show', name])).result!;
    return { state, reason, attempt, output: (await desk.run(['job', 'logs', name])).stdout };
  }

  const run = async (script: string, ...flags: string[]) => endOf(await submit(script, ...flags));
  const exists = (name: string) => eventually(name, () => fs.existsSync(join(top, name)));
  const folders = () => fs.readdirSync(join(top, 'tmp')).filter((name) => /^wn-runner/.test(name));
  const waitFor = (name: string) => `until [ -e "$TOP/${name}" ]; do sleep 0.1; done`;

  before(async () => {
    fs.mkdirSync(join((top = scratch()), 'tmp'));
    anchor = await AnchorProcess.start(join(top, 'anchor'));
    [desk, lap, host] = ['desk', 'lap', 'host'].map((name) => {
      fs.mkdirSync(join(top, name));
      return new InProcessDevice(join(top, name), name);
    }) as [Device, Device, Device];
    for (const path of ['client', 'src/server']) desk.write(path, 'v1\n');
    await desk.json(['init', '--no-recovery-key']);
    await desk.json(['commit', '-m', 'v1']);
    await desk.json(['anchors', 'add', anchor.address, '--timeout', '60s']);
    const ticket = join(top, 'ticket');
    await desk.json(['invite', '--act', 'write,strong,execute', '--out', ticket]);
    await desk.json(['sync']);
    for (const device of [lap, host]) await device.json(['join', ticket, device.root]);
    startWorker();
  });

  after(async () => {
    worker?.child.kill('SIGKILL');
    await Promise.all([worker?.end, anchor?.stop('SIGKILL')]);
    discard(top);
  });

  it('are those of its state, beside another state, during a sync, and after a kill', async () => {
    const script = `touch "$TOP/$WN_JOB.$WN_ATTEMPT"; ${LIST}
      [ $WN_ATTEMPT = 2 ] || { echo spoiled > client; rm src/server; touch litter; }
      ${waitFor('go')}; ${LIST}`;
    await desk.json(['tag', 'one']);
    await commit(desk, { client: 'v2\n', 'src/server': 'v2\n', added: 'v2\n' });
    const names = [await submit(script, '--at', 'one'), await submit(script, '--at', 'HEAD')];
    for (const name of names) await exists(`${name}.1`);
    await commit(lap, { client: 'v3\n' });
    const killed = folders();
    assert.equal(killed.length, 2);
    await restartWorker('SIGKILL');
    for (const name of names) await exists(`${name}.2`);
    assert.ok(folders().every((name) => !killed.includes(name)));
    await commit(lap, { 'src/server': 'v4\n' });
    await eventually('the sync', () => textOf(join(host.root, 'src/server')) === 'v4\n');
    fs.writeFileSync(join(top, 'go'), '');
    const lists = ['./client:v1\n./src/server:v1\n', './added:v2\n./client:v2\n./src/server:v2\n'];
    for (const [at, name] of names.entries()) {
      const { state, attempt, output } = await endOf(name);
      assert.deepEqual([state, attempt, output], ['succeeded', 2, lists[at]!.repeat(2)]);
    }
    assert.deepEqual(folders(), []);
  });

  it('have modes, links and large contents, and no trace of the job before', async () => {
    desk.write('run.sh', '#!/bin/sh\n');
    fs.chmodSync(join(desk.root, 'run.sh'), 0o755);
    fs.symlinkSync('src/server', join(desk.root, 'link'));
    desk.write('large.bin', Buffer.alloc(3_000_000, '\0x'));
    await desk.json(['commit', '-m', 'kinds']);
    const script = `./run.sh; readlink link; wc -c < large.bin; cat client; echo x >> client
      [ -z "$(find . -type f -links +1)" ]; mkdir -p cache/a; chmod -R a-w cache`;
    for (let times = 0; times < 2; times++)
      assert.equal((await run(script, '--at', 'HEAD')).output, 'src/server\n3000000\nv3\n');
    assert.deepEqual(folders(), []);
  });

  it('are no workspace, but the job’s own file can be read', async () => {
    const wn = `'${process.execPath}' '${ROOT}/bin/wn.js'`;
    const { output } = await run(
      `cd src; grep -c '^state: running' "$WN_TASK"; ${wn} commit`,
      '--at',
      '@',
    );
    assert.match(output, /^1\n.*no workspace\n.*--output PATH/);
  });

  it('are committed at its outputs, and nowhere else', async () => {
    const script = 'mkdir -p out/a; echo new > out/a/b; cp run.sh out; echo 5 | tee client > added';
    const ended = await run(script, '--at', 'HEAD', '--output', 'out', '--output', 'added');
    assert.equal(ended.state, 'succeeded', ended.output);
    await desk.json(['sync']);
    const texts = ['out/a/b', 'added', 'client'].map((path) => textOf(join(desk.root, path)));
    assert.deepEqual(texts, ['new\n', '5\n', 'v3\n']);
    fs.accessSync(join(desk.root, 'out/run.sh'), fs.constants.X_OK);
  });

  it('stay private as outputs', async () => {
    const script = 'mkdir -m 700 pay; echo 1 > pay/a; echo 2 > key; chmod 600 key; echo 3 > open';
    await run(script, '--at', 'HEAD', '--output', 'pay', '--output', 'key', '--output', 'open');
    await desk.json(['sync']);
    const isShared = (path: string) => (fs.statSync(join(desk.root, path)).mode & 0o077) !== 0;
    assert.deepEqual(['pay/a', 'key', 'open'].map(isShared), [false, false, true]);
  });

  it('are private as outputs if the worker’s umask doesn’t explain a mode such as 640', async () => {
    const script = 'mkdir -m 750 team; echo 1 > team/a; echo 2 > group; chmod 640 group';
    await run(script, '--at', 'HEAD', '--output', 'team', '--output', 'group');
    await desk.json(['sync']);
    const modeOf = (path: string) => fs.statSync(join(desk.root, path)).mode & 0o777;
    assert.deepEqual(['team/a', 'group'].map(modeOf), [0o600, 0o600]);
  });

  it('fail a wait if an output can’t reach the folder of its submitter', async () => {
    const job = ['job', 'submit', '--at', 'HEAD', '--output', 'built', '--wait', '--'];
    desk.write('built', 'mine\n');
    const blocked = await desk.run([...job, 'sh', '-c', 'echo new > built']);
    assert.match(blocked.stderr, /succeeded, but this folder lacks its version of built/);
    assert.equal(blocked.status, 3);
    fs.rmSync(join(desk.root, 'built'));
    await desk.json(['sync']);
    assert.equal((await desk.run([...job, 'sh', '-c', 'echo newer > built'])).status, 0);
    assert.equal(textOf(join(desk.root, 'built')), 'newer\n');
  });

  for (const [why, script] of [
    [/b can’t be kept: it is a link/, 'ln -s /etc/hostname b'],
    [/b can’t be kept: it is a link/, 'ln -s .git b'],
    [/\.env can’t be kept: it looks like/, 'echo KEY=1 > .env'],
    [/may not write in jobs/, 'mkdir jobs; touch jobs/x.md'],
    [/reserved for Git or wn/, 'mkdir .git; touch .git/config'],
    [/the command failed/, 'exit 1'],
  ] as const) {
    it(`aren’t committed at all after: ${script}`, async () => {
      const { state, reason } = await run(`echo a > a; ${script}`, '--at', 'HEAD', '--output', '.');
      assert.equal(state, 'failed');
      assert.match(String(reason), why);
      await desk.json(['sync']);
      for (const { root } of [desk, host]) assert.ok(!fs.existsSync(join(root, 'a')));
    });
  }

  for (const [why, path] of [
    [/because somebody has changed client|has built a later state/, 'client'],
    [/because job\d+ has built a later state/, 'added'],
  ] as const) {
    it(`stay in the record if ${path} has changed since their revision`, async () => {
      const script = `echo a > a; echo mine > ${path}`;
      const { state, output } = await run(script, '--at', 'one', '--output', 'a', '--output', path);
      assert.equal(state, 'succeeded');
      assert.match(output, why);
      const after = await run(`cat a ${path}`, '--at', 'HEAD', '--after', `job${jobs}`);
      assert.equal(after.output, 'a\nmine\n');
      for (const { root } of [desk, host]) {
        assert.ok(!fs.existsSync(join(root, 'a')));
        assert.notEqual(textOf(join(root, path)), 'mine\n');
      }
    });
  }

  it('in a record have their links and modes, so an installed program runs', async () => {
    const script = `mkdir -p mods/.bin mods/tool; cd mods; echo 'echo ran' > tool/cli; chmod +x tool/cli
      ln -s ../tool/cli .bin/tool; echo 1 > own; chmod 600 own`;
    assert.equal((await run(script, '--at', 'HEAD', '--output', 'mods')).state, 'succeeded');
    const test = 'mods/.bin/tool; ls -l mods/own mods/tool/cli | cut -c1-10';
    const { output } = await run(test, '--at', 'HEAD', '--after', `job${jobs}`);
    assert.equal(output, 'ran\n-rw-------\n-rwxr-xr-x\n');
  });

  it('in a record have their links to the sources, as npm makes them for a workspace', async () => {
    await commit(desk, { 'linked.js': 'source\n' });
    const script = 'mkdir linked; ln -s ../linked.js linked/a';
    assert.equal((await run(script, '--at', 'HEAD', '--output', 'linked')).state, 'succeeded');
    const { output } = await run('cat linked/a', '--at', 'HEAD', '--after', `job${jobs}`);
    assert.equal(output, 'source\n');
  });

  it('aren’t those of an earlier build if the command has written beside them', async () => {
    const flags = ['--at', 'HEAD', '--output', 'app/made'];
    assert.equal(
      (await run('mkdir -p app/made; echo 1 > app/made/a', ...flags)).state,
      'succeeded',
    );
    await desk.json(['sync']);
    const { state, reason } = await run('mkdir made; echo 2 > made/a', ...flags);
    assert.equal(state, 'failed');
    assert.match(String(reason), /has made made, not app\/made/);
    assert.equal((await run('true', ...flags)).state, 'succeeded');
  });

  for (const [why, script] of [
    [/at most 1024 MiB/, 'dd if=/dev/null of=large bs=1 seek=1073741825'],
    [/at most 100000 files/, 'seq 100000 | xargs touch'],
  ] as const) {
    it(`fail the job beyond a record’s limit: ${script}`, async () => {
      const build = `mkdir over; cd over; ln -s . link; ${script}`;
      const { state, reason } = await run(build, '--at', 'HEAD', '--output', 'over');
      assert.equal(state, 'failed');
      assert.match(String(reason), why);
    });
  }

  it('let make use each of ten edits, and the test after it see that build', async function () {
    if (spawnSync('make', ['--version']).status !== 0) skip(this, 'make is missing');
    const rules =
      'site/page: page.md\n\tmkdir -p site && cp page.md $@\ntest: site/page\n\t@cat $<\n';
    for (let round = 0; round < 10; round++) {
      await commit(desk, { Makefile: rules, 'page.md': `round ${round}\n` });
      const build = await submit('make', '--at', 'HEAD', '--output', 'site');
      const test = await run('make test', '--at', 'HEAD', '--after', build);
      assert.deepEqual([test.state, test.output], ['succeeded', `round ${round}\n`]);
    }
    await commit(desk, { 'page.md': 'not built yet\n' });
    assert.match((await run('make test', '--at', 'HEAD')).output, /not built yet/);
  });

  it('let make build again after a person has committed the output, or a job the source', async function () {
    if (spawnSync('make', ['--version']).status !== 0) skip(this, 'make is missing');
    await commit(desk, { 'site/page': 'by hand\n', 'page.md': 'typed\n' });
    const build = async () => {
      assert.equal((await run('make', '--at', 'HEAD', '--output', 'site')).state, 'succeeded');
      await desk.json(['sync']);
      return textOf(join(desk.root, 'site/page'));
    };
    assert.equal(await build(), 'typed\n');
    await desk.json(['tag', 'typed']);
    await run('echo formatted > page.md', '--at', 'typed', '--output', 'page.md');
    await run('echo late > site/page', '--at', 'typed', '--output', 'site');
    await desk.json(['sync']);
    assert.equal(await build(), 'formatted\n');
  });

  it('that were handed on replace neither a later build nor a person’s commit', async () => {
    const build = ['--at', 'HEAD', '--output', 'pack'];
    const first = await submit('mkdir pack; echo 1 > pack/app', ...build);
    await endOf(first);
    await commit(desk, { version: '1.1\n' });
    await run('echo 2 > pack/app', ...build);
    await desk.json(['sync']);
    const signed = await run('touch pack/sum', ...build, '--after', first);
    assert.match(signed.output, /didn’t commit them, because \w+ has replaced the build of/);
    await commit(desk, { 'pack/app': 'mine\n' });
    const changed = await run('echo more >> pack/app', ...build, '--after', first);
    assert.match(changed.output, /didn’t commit them, because somebody has changed pack\/app/);
    await desk.json(['sync']);
    assert.equal(textOf(join(desk.root, 'pack/app')), 'mine\n');
    const again = await desk.run(['job', 'submit', '--name', first, ...build, '--', 'true']);
    assert.match(again.stderr, /a retry would use the earlier job’s revision/);
  });

  it('of two jobs of one state share a folder, and both reach the job after them', async () => {
    await run('mkdir bin; echo old | tee bin/mac > bin/linux', '--at', 'HEAD', '--output', 'bin');
    await commit(desk, { version: '2\n' });
    await desk.json(['tag', 'two']);
    const build = (script: string) => submit(script, '--at', 'two', '--output', 'bin');
    const [mac, linux] = [await build('echo mac > bin/mac'), await build('echo linux > bin/linux')];
    const between = await submit('true', '--after', mac);
    const { output } = await run('cat bin/*', '--at', 'two', '--after', between, '--after', linux);
    assert.equal(output, 'linux\nmac\n');
    assert.deepEqual(
      ['mac', 'linux'].map((name) => textOf(join(desk.root, 'bin', name))),
      ['mac\n', 'linux\n'],
    );

    const rival = await build('echo other > bin/mac');
    const { state, reason } = await run('true', '--at', 'two', '--after', mac, '--after', rival);
    assert.equal(state, 'failed');
    assert.match(String(reason), /different versions of bin\/mac/);
  });

  it('are those that a script names for its command', async () => {
    const step = `job.submit(['cp', 'client', 'old'], { at: 'one', output: 'old' })`;
    await commit(desk, { 'copy.js': `export default (job) => ${step};` });
    await desk.json(['job', 'submit', '--wait', 'copy.js']);
    await desk.json(['sync']);
    assert.equal(textOf(join(desk.root, 'old')), 'v1\n');
  });

  const lines = (first: string, last: string) => `${first}\n1\n2\n3\n4\n${last}\n`;

  it('in the worker’s folder replace what an ended command has written, made or deleted, also after a restart', async () => {
    await commit(desk, { 'app.conf': 'limit = 10\n', gone: 'one\n' });
    await run('echo limit=10 > app.conf; echo mine > made; rm gone');
    await restartWorker('SIGTERM');
    await commit(desk, { 'app.conf': 'limit = 99\n', made: 'theirs\n', gone: 'two\n' });
    assert.equal((await run('cat app.conf made gone')).output, 'limit = 99\ntheirs\ntwo\n');
    const [, folder = ''] = /app\.conf and 1 more aside, in (.*)/.exec(worker.log) ?? [];
    assert.equal(textOf(join(folder, 'app.conf')), 'limit=10\n', worker.log);
  });

  it('in the worker’s folder keep a command’s edit while it merges', async () => {
    await commit(desk, { 'list.txt': lines('a', 'z') });
    await run('sed -i s/a/job/ list.txt');
    await commit(desk, { 'list.txt': lines('a', 'y') });
    assert.equal((await run('cat list.txt')).output, lines('job', 'y'));
    await commit(desk, { 'list.txt': lines('b', 'y') });
    assert.equal((await run('cat list.txt')).output, lines('b', 'y'));
  });

  it('in the worker’s folder keep a person’s edit, also one that merged during a command, and fail the next job', async () => {
    host.write('list.txt', lines('person', 'y'));
    const name = await submit(`touch "$TOP/begun"; ${waitFor('merged')}`);
    await exists('begun');
    await commit(desk, { 'list.txt': lines('b', 'x') });
    const merged = lines('person', 'x');
    await eventually('the merge', () => textOf(join(host.root, 'list.txt')) === merged);
    fs.writeFileSync(join(top, 'merged'), '');
    await endOf(name);
    await commit(desk, { 'list.txt': lines('c', 'x') });
    const { state, output } = await run('cat list.txt');
    const warning = 'isn’t up to date on this worker: an uncommitted change there is in the way';
    assert.equal(state, 'failed');
    assert.equal(output, `wn: the job didn’t run, because list.txt ${warning}\n`);
    assert.equal(textOf(join(host.root, 'list.txt')), merged);
    const metrics = await (await fetch(/http:\S+metrics/.exec(worker.log)![0])).text();
    assert.match(metrics, /^wn_worker_unwritten_file\{path="list.txt"\} 1$/m);
  });

  it('are private as outputs only by the command’s choice, whatever the worker’s umask', async () => {
    const before = process.umask(0o077);
    await restartWorker('SIGTERM').finally(() => process.umask(before));
    await commit(desk, { 'web/given': 'typed\n', 'web/edited': 'typed\n' });
    const script = `umask; ls -ld .. | cut -c1-10; mkdir web/new; cp -p client web/new/copy
      echo 1 | tee web/new/page web/edited web/key > web/group; chmod 600 web/key; chmod 640 web/group`;
    const { output } = await run(script, '--at', 'HEAD', '--output', 'web');
    assert.match(output, /^0022\ndrwx------\n/);
    await desk.json(['sync']);
    await desk.json(['job', 'output', `job${jobs}`, '--to', join(top, 'written')]);
    const paths = ['given', 'edited', 'new', 'new/copy', 'new/page', 'key', 'group'];
    for (const root of [desk.root, join(top, 'written')]) {
      const closed = paths.filter((path) => !(fs.statSync(join(root, 'web', path)).mode & 0o004));
      assert.deepEqual(closed, ['key', 'group']);
    }
  });

  it('are all that a confined command can change', async function () {
    if (spawnSync('bwrap', ['--ro-bind', '/', '/', '--unshare-all', 'true']).status !== 0)
      skip(this, 'bubblewrap does not work here');
    await restartWorker('SIGTERM', '--sandbox');
    const script = 'echo x > client; test -r "$WN_TASK"; touch "${WN_TASK%/jobs/*}/escaped"';
    const { output } = await run(script, '--at', 'HEAD');
    assert.match(output, /escaped.*Read-only file system/);
  });

  it('go at a purge if a kill has left them', async () => {
    await restartWorker('SIGTERM');
    await submit('touch "$TOP/running"; sleep 600', '--at', 'HEAD');
    await exists('running');
    worker.child.kill('SIGKILL');
    await worker.end;
    await desk.run(['purge', '--yes', 'added']);
    assert.equal(folders().length, 1);
    await host.run(['sync']);
    assert.deepEqual(folders(), []);
  });
});
