/** A closed terminal must not stop a command halfway, as `wn deploy` between its tags and its files. */
import assert from 'node:assert/strict';
import { streamSink } from '../../src/cli/sink.js';

describe('a sink whose writes fail with EIO', () => {
  const sinkOf = (isTty: boolean) =>
    streamSink('standard error', {
      isTty,
      check: () => undefined,
      write: () => Promise.reject(Object.assign(new Error('i/o error'), { code: 'EIO' })),
    });

  it('counts as closed if it is a terminal', async () => {
    const sink = sinkOf(true);
    await sink.write('moved live back');
    assert.equal(sink.isClosed, true);
  });

  it('fails if it is a file', () =>
    assert.rejects(sinkOf(false).write('text'), /cannot write to standard error/));
});
