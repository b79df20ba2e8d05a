/** The record of a script's steps: what is written is read back, and nothing else is taken for one. */
import assert from 'node:assert/strict';
import {
  decodeStepHistoryChunk,
  encodeStepHistoryChunk,
  serialiseEventsInChunks,
  parseStepHistory,
  type StepHistoryEvent,
} from '../../src/jobs/model/record.js';
import { STEP_HISTORY_CHUNK_CHARS_MAX } from '../../src/jobs/model/limits.js';

const asked = (step: number) => ({ step, call: 'run', args: ['make'], fromMs: 5 });

describe('the record of a script', () => {
  it('tells which steps have ended, and which have only begun', () => {
    const lines: readonly StepHistoryEvent[] = [
      { beginMs: 1 },
      { begun: asked(1) },
      { begun: asked(2) },
      { ended: { ...asked(3), timeMs: 7, result: { exit: 0 } } },
      { ended: { ...asked(1), timeMs: 8, error: { name: 'Error', message: 'no\n' } } },
    ];
    const { beginMs, ended, begun } = parseStepHistory(serialiseEventsInChunks(lines).join(''));
    assert.deepEqual([beginMs, ended.map(({ step }) => step), [...begun.keys()]], [1, [3, 1], [2]]);
    assert.equal(ended[1]?.error?.message, 'no\n');
  });

  it('is cut into parts that hold whole characters', () => {
    const text = '😀'.repeat(STEP_HISTORY_CHUNK_CHARS_MAX);
    const parts = serialiseEventsInChunks([
      { beginMs: 1 },
      { ended: { ...asked(1), timeMs: 2, result: text } },
    ]);
    assert.ok(parts.length > 2);
    assert.ok(
      parts.every(
        (part) =>
          !Buffer.from(part).toString().includes('\ufffd') &&
          part.length <= STEP_HISTORY_CHUNK_CHARS_MAX,
      ),
    );
    assert.equal(parseStepHistory(parts.join('')).ended[0]?.result, text);
  });

  it('is refused if no worker wrote it', () => {
    for (const text of [
      '',
      '{"ended":{}}\n',
      '{"beginMs":1}\n{"beginMs":2}\n',
      '{"beginMs":1}\n{"ended":{"step":"1","call":"run","args":[]}}\n',
      '{"beginMs":1}\nnull\n',
      '{"beginMs":1}\n{\n',
    ]) {
      assert.throws(() => parseStepHistory(text), { code: 'invalid' }, text);
    }
    const link = { previous: null, part: 'x', whole: true };
    assert.deepEqual(decodeStepHistoryChunk(encodeStepHistoryChunk(link)), link);
    assert.throws(() => decodeStepHistoryChunk(['x', 'y', true]), { code: 'invalid' });
  });
});
