/** The rows and times of the board's list of jobs. `test/system/board/jobs.test.ts` uses a browser. */
import assert from 'node:assert/strict';
import type { JobSummary } from '../../src/board/api.js';
import { arrangeJobs, countByState } from '../../src/board/page/work/arrangeJobs.js';

function job(name: string, more: Partial<JobSummary> = {}): JobSummary {
  return {
    ...{ name, state: 'succeeded', waits: null, command: ['true'], attempt: 1, question: null },
    ...{ parent: null, submitted: '2027-01-01T00:00:00.000Z', started: null, finished: null },
    ...more,
  };
}

function rows(jobs: readonly JobSummary[], filter = ''): readonly string[] {
  return arrangeJobs(jobs, filter).map(({ job, descendants }) =>
    [job, ...descendants].map(({ name }) => name).join(' '),
  );
}

const JOBS = [
  job('grandchild', { parent: 'first', state: 'failed', command: ['make', 'Übersicht'] }),
  job('second', { parent: 'build', state: 'quarantined' }),
  job('other', { command: ['make'] }),
  job('first', { parent: 'build' }),
  job('build'),
];

describe('the board’s list of jobs', () => {
  it('folds all descendants under the first job, and counts failures first', () => {
    assert.deepEqual(rows(JOBS), ['other', 'build first grandchild second']);
    const { descendants } = arrangeJobs(JOBS, ' ')[1]!;
    assert.equal(countByState(descendants), '3 jobs: 1 failed, 1 put aside, 1 succeeded');
  });

  it('finds folded jobs by name, state and command', () => {
    assert.deepEqual(rows(JOBS, 'make'), ['grandchild', 'other']);
    assert.deepEqual(rows(JOBS, 'FAILED ubersicht'), ['grandchild']);
    assert.deepEqual(rows(JOBS, 'buil'), ['build']);
    for (const state of ['put aside', 'quarantined'])
      assert.deepEqual(rows(JOBS, state), ['second']);
    assert.deepEqual(rows(JOBS, '.*'), []);
  });

  it('keeps jobs that name each other as parents', () => {
    const jobs = [job('a', { parent: 'b' }), job('b', { parent: 'a' }), job('c', { parent: 'c' })];
    assert.deepEqual(rows(jobs), ['a', 'b', 'c']);
  });

  it('folds a chain of 20,000 jobs', () => {
    const chain = Array.from({ length: 20_000 }, (_, n) =>
      job(`${n}`, { parent: n === 0 ? null : `${n - 1}` }),
    );
    assert.equal(arrangeJobs(chain.reverse(), '')[0]!.descendants.length, 19_999);
  });
});
