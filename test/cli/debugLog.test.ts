import assert from 'node:assert/strict';
import { logDebug } from '../../src/app/workspace/debugLog.js';
import { inWorld } from '../world/load.js';
import { memoryContext, memorySink } from './memory.js';

const ON = { WN_LOG: 'debug' };
const PREFIX = '1970-01-01T00:00:00.000Z connection: ';

function logged(message: string): string {
  const context = memoryContext({ env: ON });
  logDebug(context, 'connection', () => message);
  return context.stderr.text;
}

describe('the debug log', () => {
  it('builds no message when it is off', () => {
    for (const env of [{}, { WN_LOG: '' }, { WN_LOG: 'info' }]) {
      const context = memoryContext({ env });
      logDebug(context, 'retry', () => assert.fail('the message was built'));
      assert.equal(context.stderr.text, '');
    }
  });

  it('prints one line with the time and the topic, whatever the text contains', () => {
    assert.equal(logged('a\nb\u001b[2J\u202e'), `${PREFIX}a\\nb\\x1b[2J\\u202e\n`);
    assert.equal(logged('x'.repeat(5_000)), `${PREFIX}${'x'.repeat(1_000)}…\n`);
  });

  it('masks tickets and the credentials in URLs', () => {
    const masked = {
      'join wn-ticket-1.AAb_c-9 failed': 'join wn-ticket-1.*** failed',
      'via http://ann:secret@proxy:8080': 'via http://***@proxy:8080',
      '(https://secret@example.com/a.git)': '(https://***@example.com/a.git)',
      'https://example.com/a?Signature=secret': 'https://example.com/a?***',
      'https://example.com/a?token=se@cret': 'https://***',
      'socks5://ann:se/c@ret@proxy': 'socks5://ann:***@proxy',
      [`sftp://ann:${'s'.repeat(2_000)}@nas/a`]: 'sftp://ann:***@nas/a',
    };
    for (const [text, shown] of Object.entries(masked)) {
      assert.equal(logged(text), `${PREFIX}${shown}\n`);
    }
  });

  it('leaves addresses without secrets as they are', () => {
    const text = 'ssh://ann@nas:22/notes wn://z6Mk@host:7400/abc https://example.com:8443/a.git';
    assert.equal(logged(text), `${PREFIX}${text}\n`);
  });

  it('ignores a standard error that takes nothing', async () => {
    let attempts = 0;
    const write = (): Promise<void> => Promise.reject(new Error(`attempt ${++attempts}`));
    logDebug(memoryContext({ env: ON, stderr: memorySink({ write }) }), 'retry', () => 'again');
    // An unhandled rejection would fail the test by now.
    await new Promise(setImmediate);
    assert.equal(attempts, 1);
  });

  it('shows a join, a sync, a claim through an anchor, and retries, but no ticket', () =>
    inWorld(async (world) => {
      const [ann, ben, host] = [world.machine('ann'), world.machine('ben'), world.machine('host')];
      for (const { env } of [ben, host]) Object.assign(env, ON);
      const anchor = await host.serveAnchor();
      ann.write('t.md', '---\nstatus: todo\n---\n');
      const { workspace } = (await ann.ok('init', '--no-recovery-key')) as { workspace: string };
      await ann.ok('commit');
      await ann.ok('anchors', 'add', anchor.address);
      const terms = ['--act', 'write,strong', '--via', `${anchor.address}/${workspace}`];
      const { ticket } = (await ann.ok('invite', ...terms)) as { ticket: string };
      assert.equal((await ann.run('sync')).notices, '');

      const joined = await ben.run('join', ticket, '.');
      assert.match(joined.notices, /Z connection: dialing wn:\/\/\w+@host:5000/);
      assert.match((await ben.run('sync')).notices, /Z exchange: sync with origin: /);
      assert.match((await ben.run('claim', 't.md')).notices, /Z decision: claim.*t\.md.*accepted/);
      assert.match(anchor.command.stderr, /Z connection: from \S+ did:key:\w+ wants group/);
      assert.match(anchor.command.stderr, /Z exchange: from \S+ commits sent [1-9]/);

      await anchor.stop();
      const { notices } = await ben.run('sync', '--retry', '5s');
      assert.match(notices, /Z connection: wn:\S+ failed: .*\n.*Z retry: origin in \d+ ms/s);
      for (const { stderr } of world.commands) assert.ok(!stderr.includes(ticket.slice(-40)));
    }));
});
