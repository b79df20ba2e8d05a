/** Three anchors that decide strong commits, as users run them: real processes on loopback. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { finished, startWn } from '../../support/program.js';
import { AnchorGroup, type MemberShown } from '../support/anchorgroup.js';
import { eventually, type AnchorProcess } from '../../support/anchor.js';
import { PRODUCT_TEST_MS } from '../../support/device.js';

describe('anchors that vote', function () {
  this.timeout(2 * PRODUCT_TEST_MS);
  let group: AnchorGroup;
  let task = 0;
  before(async () => {
    group = await AnchorGroup.begin(3, 200);
  });
  after(async () => {
    await group.clear();
  });

  const claim = async (path = `tasks/${++task}.md`): Promise<number> => {
    const { result } = await group.desk.json(['claim', path, '--timeout', '60s']);
    return Number(result?.['token']);
  };

  it('are three voters, one of which leads; the founder has left', async () => {
    // A pause of the leader can start an election at any time, so all checks use one answer.
    const result = await eventually('a leader', async () => {
      const status = (await group.desk.json(['anchors', 'status', '--timeout', '60s'])).result!;
      return status['leader'] !== null && status;
    });
    const members = result['members'] as readonly MemberShown[];
    assert.deepEqual(
      members.map(({ role }) => role),
      ['voter', 'voter', 'voter'],
    );
    assert.deepEqual(members.map(({ state }) => state).sort(), ['follower', 'follower', 'leader']);
    assert.equal(result['leader'], members.find(({ state }) => state === 'leader')?.device);
    assert.ok((await claim()) > 0);
  });

  it('go on when the leader is killed, and when it is stopped for a while', async () => {
    const before = await claim();
    const killed = await group.leader();
    await killed.stop('SIGKILL');
    assert.ok((await claim()) > before);
    await group.restart(killed);
    const stopped = await group.leader();
    stopped.signal('SIGSTOP');
    const meanwhile = await claim();
    stopped.signal('SIGCONT');
    assert.ok((await claim()) > meanwhile);
  });

  it('keep the record of a job whose steps go on while the leader is killed', async () => {
    const { desk } = group;
    const trace = join(desk.home, 'trace');
    const seen = (): readonly string[] =>
      existsSync(trace) ? readFileSync(trace, 'utf8').trimEnd().split('\n') : [];
    const script = `export default async function (job, { trace }) {
      const step = 'echo $1 >> $0; sleep 0.2';
      for (let n = 1; n <= 6; n++) await job.run(['sh', '-c', step, trace, String(n)]);
    }`;
    desk.write('steps.js', script);
    const job = ['--name', 'steady', '--input', `trace=${trace}`];
    await desk.json(['job', 'submit', 'steps.js', ...job]);
    const worker = startWn(['-C', desk.root, 'worker', '--once', '--timeout', '60s'], {
      env: { WN_HOME: desk.home },
      timeoutMs: PRODUCT_TEST_MS,
    });
    const end = finished(worker);
    await eventually('two steps', () => seen().length >= 2);
    const killed = await group.leader();
    await killed.stop('SIGKILL');
    assert.match((await end).stdout, /steady \(1\): succeeded/);
    assert.deepEqual(seen(), ['1', '2', '3', '4', '5', '6']);
    const { result } = await desk.json(['job', 'show', 'steady']);
    assert.equal((result?.['steps'] as readonly unknown[]).length, 6);
    await group.restart(killed);
  });

  it('sign that something is the latest, more than half of them', async () => {
    await group.desk.json(['set', 'tasks/150.md', 'status=won', '--strong', '--timeout', '60s']);
    const ask = ['show', 'tasks/150.md', '--strong', '--receipt', '--timeout', '60s'];
    const receipt = String((await group.desk.json(ask)).result?.['receipt']);
    const { result } = await group.desk.json(['verify', receipt]);
    const latest = result?.['latest'] as { signers: string[] };
    const voters = (await group.members()).map(({ device }) => device);
    assert.ok(latest.signers.length >= 2 && latest.signers.every((one) => voters.includes(one)));
  });

  it('settle what was asked before they died, however often nobody was there to say', async () => {
    // A request that rests on a commit which no majority has is refused at once, with no_quorum.
    await claim();
    const [last, ...others] = [...group.anchors] as [AnchorProcess, ...AnchorProcess[]];
    for (const anchor of others) await anchor.stop('SIGKILL');
    await group.desk.refuses(['claim', 'tasks/199.md', '--timeout', '10s'], 13, 'unknown_outcome');
    for (const path of ['tasks/198.md', 'tasks/199.md']) {
      await group.desk.refuses(['claim', path, '--timeout', '3s'], 13, 'unknown_outcome');
    }
    await last.stop('SIGKILL');
    const { result: status } = await group.desk.json(['status']);
    assert.ok(Number(status?.['unsettled']) >= 3, 'not said by wn status');
    const resume = ['commit', '--resume', '--timeout'];
    const said = await group.desk.refuses([...resume, '2s'], 13, 'unknown_outcome');
    assert.doesNotMatch(said, /nothing was changed/);
    for (const anchor of [last, ...others]) await group.restart(anchor);
    // The command reports each result, and exits with the code of the request that lost.
    const { result, error } = await group.desk.json([...resume, '60s'], 14);
    const settled = result?.['settled'] as {
      result?: { path: string };
      error?: { code: string };
    }[];
    assert.deepEqual(
      // A request of the test before may be listed as well.
      settled.slice(-3).map((one) => one.result?.path ?? one.error?.code),
      ['tasks/199.md', 'tasks/198.md', 'conflict'],
    );
    assert.equal(error?.code, 'conflict');
    assert.equal((await group.desk.json(resume.slice(0, 2))).result?.['commit'], null);
  });

  it('are replaced one after the other while claims go on', async () => {
    const old = [...group.anchors];
    let done = false;
    const work = (async () => {
      const tokens: number[] = [];
      // One task again and again, because a fast machine would use up any number of them.
      const path = 'tasks/100.md';
      while (!done) {
        const token = await claim(path);
        tokens.push(token);
        await group.desk.json(['release', path, '--token', `${token}`, '--timeout', '60s']);
      }
      return tokens;
    })();
    work.catch(() => undefined);
    for (const anchor of old) await group.replace(anchor);
    done = true;
    const tokens = await work;
    assert.deepEqual(
      tokens,
      [...tokens].sort((a, b) => a - b),
    );
    assert.ok(tokens.length > 0);
    const members = await group.members();
    assert.equal(members.length, 3);
    assert.ok(
      !members.some(({ address }) => old.some((one) => address.startsWith(one.publicAddress))),
    );
    await claim();
  });
});
