/** Tests how a member asks for the workspace at the other end. */
import assert from 'node:assert/strict';
import { runSync } from '../../src/sync/driver.js';
import { discoverWorkspace } from '../../src/sync/handover.js';
import { inMemoryChannelPair } from '../../src/sync/inProcess.js';
import { rejects } from '../conform/expect.js';
import { seededRng, TestClock } from './channels.js';
import { workspaceOf } from './workspace.js';

const TIMEOUT_MS = 1_000;

describe('asking for the workspace', () => {
  function asked(answers: boolean) {
    const [member] = [...workspaceOf(['a'])];
    assert.ok(member !== undefined);
    const ports = { clock: new TestClock(), rng: seededRng(1) };
    const [near, far] = inMemoryChannelPair();
    if (answers) void runSync(member, far, ports, { mode: 'answer' });
    return { member, ports, asking: discoverWorkspace(near, member.device, ports, TIMEOUT_MS) };
  }

  it('is answered to one whom the other side would admit', async () => {
    const { member, asking } = asked(true);
    member.admit = (device) =>
      device === member.device ? { ok: true } : { ok: false, why: 'a stranger' };
    assert.equal((await asking).workspace, member.workspace);
  });

  it('lets a session go on over the same line, with the greeting that has been sent', async () => {
    const [full, empty] = [...workspaceOf(['a', 'b'])];
    assert.ok(full !== undefined && empty !== undefined);
    full.commit();
    full.admit = () => ({ ok: true });
    const ports = { clock: new TestClock(), rng: seededRng(1) };
    const [near, far] = inMemoryChannelPair();
    const answering = runSync(full, far, ports, { mode: 'answer' });
    const { hello, channel } = await discoverWorkspace(near, empty.device, ports, TIMEOUT_MS);
    const report = await runSync(empty, channel, ports, { mode: 'pull', hello });
    assert.deepEqual([report.error, (await answering).error], [null, null]);
    assert.deepEqual(empty.have(), full.have());
    assert.ok(report.received > 0);
  });

  it('is refused to a stranger in the words that everybody gets', async () => {
    const { member, asking } = asked(true);
    member.admit = () => ({ ok: false, why: 'a stranger' });
    await assert.rejects(asking, {
      code: 'denied',
      message: /no such workspace here, or no right/,
    });
  });

  it('ends where nobody answers in time', async () => {
    const { ports, asking } = asked(false);
    const ended = rejects(asking, 'unreachable');
    ports.clock.advance(TIMEOUT_MS);
    await ended;
    assert.equal(ports.clock.pending, 0);
  });
});
