/** `wn claim … -- COMMAND`: the command never works on a task that somebody else may have. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { Server } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { SIGNAL_REPEAT_MS } from '../../../src/core/terminal.js';
import { finished, ROOT, startWn, type Finished } from '../../support/program.js';
import { eventually, textOf } from '../../support/anchor.js';
import { PRODUCT_TEST_MS, type Device } from '../../support/device.js';
import { familyOf } from '../../support/usage.js';
import { readLineWithTraps } from '../support/readLine.js';
import { serveGroup, wireTo, type ServedGroup } from './servedgroup.js';

/** Prints while anybody reads it, and ignores SIGTERM; so does the process that it has started. */
const STUBBORN = `trap '' TERM; (while echo; do sleep 0.05; done) & wait`;

describe('a command that runs under a claim', function () {
  this.timeout(PRODUCT_TEST_MS);
  let group: ServedGroup;
  let desk: Device;
  let lap: Device;
  let wire: Wire;

  before(async () => {
    wire = new Wire();
    group = await serveGroup((address) => wire.to(address));
    ({ desk, lap } = group);
  });
  after(() => {
    wire.stop();
    group.stop();
  });

  /** Resolves at the command's first output; `end` resolves once no process of it is left. */
  async function begun(...line: readonly string[]) {
    const env = { WN_HOME: lap.home, WN: `${process.execPath} ${ROOT}/bin/wn.js` };
    const child = startWn(['-C', lap.root, 'claim', ...line], { env, isAlone: true });
    const end = finished(child);
    await Promise.race([once(child.stdout, 'data'), end]);
    return { child, end };
  }

  const run = async (...line: readonly string[]): Promise<Finished> => (await begun(...line)).end;

  it('may be the pending commit of an ended claim, also after another holder’s edit', async () => {
    const edit = (who: Device, line: string) =>
      who.write('late.md', textOf(join(who.root, 'late.md')).replace(line, `${line}, done`));
    desk.write('late.md', 'one\n\ntwo\n\nthree\n');
    await desk.json(['commit', '-m', 'task']);
    await lap.json(['sync']);
    const { token } = (await lap.json(['claim', 'late.md'])).result!;
    await lap.json(['release', 'late.md']);
    await desk.json(['claim', 'late.md']);
    edit(desk, 'three');
    await desk.json(['commit', '-m', 'next holder']);
    await desk.json(['release', 'late.md']);
    edit(lap, 'one');
    await lap.json(['commit', '-m', 'late', '--token', String(token)], 14);
    const wn = `${ROOT}/bin/wn.js`;
    for (const other of [['true'], ['echo', 'commit'], [wn, 'help', 'commit']])
      assert.equal((await run('late.md', '--', ...other)).status, 14, other.join(' '));
    const line = ['late.md', '--', wn, '-C', lap.root, 'commit', '-m', 'late', 'late.md'];
    const { status, stderr } = await run(...line);
    assert.equal(status, 0, stderr);
    assert.equal(textOf(join(desk.root, 'late.md')), 'one, done\n\ntwo\n\nthree, done\n');
  });

  /** The claim was given up, so that somebody else can have the task at once. */
  async function isFree(path: string): Promise<void> {
    await desk.json(['claim', path]);
    await desk.json(['release', path]);
  }

  it('is gone, with all that it started, before somebody else can have the task', async () => {
    const { child, end } = await begun(
      ...['a.md', '--for', '5s', '--timeout', '20s', '--', 'sh', '-c', STUBBORN],
    );
    wire.isMute = true;
    try {
      await eventually('desk has it', async () => (await desk.run(['claim', 'a.md'])).status === 0);
      let isSilent = true;
      child.stdout.on('data', () => (isSilent = false));
      const { status, stderr } = await end;
      assert.deepEqual([status, isSilent], [14, true], stderr);
      assert.match(stderr, /the claim on a\.md was lost/);
    } finally {
      wire.isMute = false;
    }
  });

  it('is told of a signal that only wn got, and the claim is given up', async () => {
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGQUIT'] as const) {
      const { child, end } = await begun('b.md', '--', 'sh', '-c', 'echo; sleep 100; echo on');
      child.kill(signal);
      const { status, stdout, stderr } = await end;
      assert.deepEqual([status, stdout], [130, '\n'], stderr);
      await isFree('b.md');
    }
  });

  it('has its time, and the claim is given up, where a terminal that closes tells wn twice', async () => {
    const script = `trap 'echo told; read line; exit' TERM; echo; while :; do sleep 0.01; done`;
    const { child, end } = await begun('b.md', '--', 'sh', '-c', script);
    child.kill('SIGHUP');
    await Promise.race([once(child.stdout, 'data'), end]);
    child.kill('SIGHUP');
    child.stdin.end('\n');
    const { status, stdout, stderr } = await end;
    assert.deepEqual([status, stdout], [130, '\ntold\n'], stderr);
    await isFree('b.md');
  });

  it('has its time after a signal that comes twice, or GitHub’s SIGINT and SIGTERM', async () => {
    const script = `trap 'echo int' INT; trap 'echo term' TERM; ${readLineWithTraps('echo')}`;
    for (const [first, pauseMs, printed] of [
      ['SIGTERM', 0, '\nterm\n'],
      ['SIGINT', SIGNAL_REPEAT_MS, '\nint\nterm\n'],
    ] as const) {
      const { child, end } = await begun('b.md', '--', 'sh', '-c', script);
      child.kill(first);
      await Promise.race([once(child.stdout, 'data'), end]);
      await sleep(pauseMs);
      child.kill('SIGTERM');
      await sleep(1_500);
      child.stdin.end('\n');
      const { status, stdout, stderr } = await end;
      assert.deepEqual([status, stdout], [130, printed], stderr);
      await isFree('b.md');
    }
  });

  it('does not outlive wn, which repeated signals or SIGKILL end', async () => {
    for (const signals of [['SIGTERM', 'SIGTERM'], ['SIGKILL']] as const) {
      const { child, end } = await begun('c.md', '--for', '2s', '--', 'sh', '-c', STUBBORN);
      // The command may print before wn has started the watchdog, which is wn's second child.
      const isGuarded = (): boolean => child.exitCode !== null || familyOf(child.pid!).length === 3;
      await eventually('the watchdog runs', isGuarded);
      const again = setInterval(() => child.kill(signals[0]), 50);
      await end;
      clearInterval(again);
      await eventually('it ends', async () => (await desk.run(['claim', 'c.md'])).status === 0);
      await desk.json(['release', 'c.md']);
    }
  });

  it('may renew and give up other claims by their paths, and keeps its own', async () => {
    const wn = `$WN -C '${lap.root}'`;
    const lines = ['claim e.md', 'renew e.md', 'release e.md', 'renew'];
    const script = lines.map((line) => `${wn} ${line}`).join(' && ');
    const { status, stdout, stderr } = await run('d.md', '--', 'sh', '-c', script);
    assert.equal(status, 0, stderr);
    assert.match(stdout, /^e\.md token .*\ne\.md token .*\nreleased e\.md, .*\nd\.md token /);
  });

  it('is told which task it is for, by a path from where it stands', async () => {
    lap.write('folder/note', '');
    const script = `echo "$WN_TASK"; cat "$WN_TASK"`;
    const line = ['claim', '--next', 'path=d.md', '--', 'sh', '-c', script];
    const { stdout, stderr } = await lap.in(join(lap.root, 'folder')).run(line);
    assert.equal(stdout, `${join('..', 'd.md')}\nd\n`, stderr);
  });

  it('has its own exit code, also where it gave the task up or the group is away', async () => {
    const givesUp = (line: string): Promise<Finished> =>
      run('d.md', '--for', '15s', '--', 'sh', '-c', `$WN -C '${lap.root}' ${line} && exit 7`);
    // The pause lasts until the first renewal, which then finds the claim gone.
    for (const line of ['release d.md', 'release d.md && sleep 4', 'rm d.md --strong']) {
      const { status, stderr } = await givesUp(line);
      assert.equal(status, 7, stderr);
    }
    const { error, result } = await lap.json(['claim', 'e.md', '--', 'sh', '-c', 'exit 14'], 14);
    assert.deepEqual([error?.code, result?.['path']], ['failed', 'e.md']);
    // A short --timeout would also limit the claim itself, which has to succeed.
    const { child, end } = await begun('e.md', '--', 'sh', '-c', 'echo; read x');
    wire.isMute = true;
    child.stdin.end('\n');
    const { status, stderr } = await end;
    wire.isMute = false;
    assert.equal(status, 0, stderr);
    assert.match(stderr, /^e\.md stays claimed until .*: /m);
  });
});

/** A connection to a server that can fall silent, as if packets were dropped. */
class Wire {
  isMute = false;
  private server: Server | null = null;

  async to(address: string): Promise<string> {
    const wired = await wireTo(address, (near, far) => {
      for (const [from, to] of [
        [near, far],
        [far, near],
      ] as const) {
        from.on('data', (bytes) => this.isMute || to.write(bytes));
        from.on('error', () => to.destroy()).on('close', () => to.destroy());
      }
    });
    this.server = wired.server;
    return wired.address;
  }

  stop(): void {
    this.server?.close();
  }
}
