import assert from 'node:assert/strict';
import { errorReporter, LogRateLimiter, ServerLog } from '../../src/app/servers/log.js';
import { SimClock } from '../sim/clock.js';
import { memoryContext } from './memory.js';

const BURST = 40;

describe('the log of a server', () => {
  it('writes one line of JSON, with text from outside escaped and shortened', () => {
    const context = memoryContext();
    new ServerLog(context).warn('refused', { why: `\n\u001b${'x'.repeat(900)}`, next: undefined });
    assert.deepEqual(JSON.parse(context.stderr.text), {
      time: '1970-01-01T00:00:00.000Z',
      level: 'warn',
      event: 'refused',
      why: `\\n\\x1b${'x'.repeat(498)}`,
    });
  });

  it('drops a flood of one kind, lets other kinds through, and counts what it dropped', async () => {
    const clock = new SimClock();
    const limiter = new LogRateLimiter(clock);
    const admitted = (lines: number): number =>
      Array.from({ length: lines }, () => limiter.admit('flood')).filter(Boolean).length;
    assert.equal(admitted(100), BURST);
    assert.deepEqual(limiter.admit('other'), new Map([['flood', 100 - BURST]]));
    assert.deepEqual(limiter.admit('other'), new Map());
    await clock.advance(1_000);
    assert.equal(admitted(100), 20);
  });

  it('limits plain error lines, too', () => {
    const context = memoryContext();
    const report = errorReporter(context);
    for (let line = 0; line < 100; line++) report('refused\nby me');
    assert.equal(context.stderr.text, 'refused\\nby me\n'.repeat(BURST));
  });
});
