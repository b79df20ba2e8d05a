/**
 * The states of jobs and the choice of the next one, tested without a clock, a disk or a consensus
 * group.
 */
import assert from 'node:assert/strict';
import {
  JOB_LOST_WORKERS_MAX,
  JOB_OUTPUT_HEAD_MAX,
  JOB_OUTPUT_TAIL_MAX,
  JOB_RETRY_BACK_OFF,
} from '../../src/jobs/model/limits.js';
import {
  changesForRetry,
  changesForCancel,
  changesForCommandEnd,
  retryDelayMs,
  changesForStart,
  type Job,
} from '../../src/jobs/model/job.js';
import { shuffleWithinPriority, dueJobs, waitReason } from '../../src/jobs/model/scheduling.js';
import { BoundedOutput } from '../../src/jobs/model/output.js';
import { Seeded } from '../sim/random.js';

const NOW_MS = Date.UTC(2026, 10, 20);

function job(change: Partial<Job> = {}): Job {
  return {
    ...{
      id: change.name ?? 'a',
      name: 'a',
      command: ['true'],
      script: null,
      env: {},
      queue: 'default',
      priority: 0,
      after: {},
      parent: null,
      isOrphaned: false,
      failedBefore: null,
      trigger: null,
    },
    ...{ timeoutMs: null, retries: 0, state: 'queued', attempt: 0, failures: 0, lost: 0 },
    ...{ dueMs: null, submittedMs: NOW_MS, claimed: false, wake: null, woken: false },
    ...change,
  };
}

describe('a job that ends', () => {
  const exit = (code: number | null) => ({ exit: code, stop: null, printed: 0 });

  it('is tried again as often as it may fail, after ever longer waits', () => {
    const first = changesForCommandEnd(job({ retries: 1 }), exit(1), NOW_MS);
    assert.deepEqual([first['state'], first['due']], ['queued', '2026-11-20T00:00:01.000Z']);
    assert.equal(
      changesForCommandEnd(job({ retries: 1, failures: 1 }), exit(1), NOW_MS)['state'],
      'failed',
    );
    assert.deepEqual([1, 2, 3, 99].map(retryDelayMs), [
      1_000,
      4_000,
      16_000,
      JOB_RETRY_BACK_OFF.maxMs,
    ]);
  });

  it('has succeeded only where nobody stopped it', () => {
    assert.equal(changesForCommandEnd(job(), exit(0), NOW_MS)['state'], 'succeeded');
    const stopped = { exit: 0, printed: 0 };
    const states = (['timeout', 'cancelled', 'drained'] as const).map(
      (stop) => changesForCommandEnd(job(), { ...stopped, stop }, NOW_MS)['state'],
    );
    assert.deepEqual(states, ['failed', 'cancelled', 'queued']);
  });
});

describe('a job without its worker', () => {
  const orphan = job({ state: 'running', attempt: 1 });

  it('is taken by another, and by nobody once it has cost too many', () => {
    const next = changesForStart(orphan, 'b', NOW_MS);
    assert.deepEqual([next['state'], next['attempt'], next['lost']], ['running', 2, 1]);
    const last = changesForStart({ ...orphan, lost: JOB_LOST_WORKERS_MAX - 1 }, 'b', NOW_MS);
    assert.deepEqual([last['state'], last['lost']], ['quarantined', JOB_LOST_WORKERS_MAX]);
  });

  it('that was being cancelled is cancelled', () => {
    assert.equal(
      changesForStart({ ...orphan, state: 'cancelling' }, 'b', NOW_MS)['state'],
      'cancelled',
    );
    assert.equal(changesForCancel(orphan, NOW_MS)['state'], 'cancelled');
    assert.equal(changesForCancel({ ...orphan, claimed: true }, NOW_MS)['state'], 'cancelling');
    assert.equal(changesForRetry(job({ state: 'failed' }))['state'], 'queued');
  });
});

describe('the next job', () => {
  const order = (...jobs: readonly Job[]): readonly string[] => {
    const find = (name: string): Job | null => jobs.find((one) => one.name === name) ?? null;
    return dueJobs(
      jobs.map((job) => ({ job })),
      find,
      'default',
      NOW_MS,
    ).map(({ job }) => job.name);
  };

  it('is that of the greatest priority, then the oldest', () => {
    const [a, b] = [job({ name: 'a' }), job({ name: 'b', submittedMs: NOW_MS - 1 })];
    assert.deepEqual(order(a, b, job({ name: 'c', priority: 1 })), ['c', 'b', 'a']);
  });

  it('is any of the first few for a worker in a race, but never of a lower priority', () => {
    const due = [1, 1, 1, 0, 0, 0, 0].map((priority, at) => ({ at, job: job({ priority }) }));
    const random = new Seeded(1);
    const orders = new Set<string>();
    for (let n = 0; n < 200; n++) {
      const names = shuffleWithinPriority(due, 5, (count) => random.int(0, count - 1)).map(
        ({ at }) => at,
      );
      assert.match(names.join(''), /^(?!.*(.).*\1)[012]{3}[34]{2}56$/);
      orders.add(names.join(''));
    }
    assert.equal(orders.size, 12);
  });

  it('is due, free, of the queue, and behind those that had to succeed', () => {
    const later = job({ name: 'later', dueMs: NOW_MS + 1 });
    const elsewhere = job({ name: 'elsewhere', queue: 'builds' });
    const held = job({ name: 'held', state: 'running', claimed: true });
    const over = job({ name: 'over', state: 'failed' });
    const behind = job({ name: 'behind', after: { over: 'over' } });
    const freed = job({ name: 'freed', after: { done: 'done' } });
    const done = job({ name: 'done', state: 'succeeded' });
    assert.deepEqual(order(later, elsewhere, held, over, behind, freed, done), ['freed']);
    assert.deepEqual(
      waitReason(behind, () => null, NOW_MS),
      { for: 'job', name: 'over' },
    );
  });
});

describe('the output of a job', () => {
  it('is whole up to its bound', () => {
    const output = new BoundedOutput();
    const text = 'é'.repeat(JOB_OUTPUT_HEAD_MAX);
    const bytes = Buffer.from(text);
    output.add(bytes.subarray(0, 7));
    output.add(bytes.subarray(7));
    output.end();
    assert.equal(output.text(), text);
  });

  it('shows no part of a token or a key, wherever its chunks and the kept parts end', () => {
    const key = `-----BEGIN ${'PRIVATE'} KEY-----\n${`${'a1B2'.repeat(16)}\n`.repeat(20)}-----END PRIVATE KEY-----`;
    const printed = Buffer.from(`Token: ghp_${'a1B2'.repeat(9)}\n${key}\nDone.\n`);
    for (const before of [0, 65_000, 49_000, JOB_OUTPUT_HEAD_MAX - 20, 3 * JOB_OUTPUT_HEAD_MAX]) {
      const output = new BoundedOutput();
      output.add(Buffer.from(`${' '.repeat(before)}\n`));
      for (let at = 0; at < printed.length; at += 13) {
        output.add(printed.subarray(at, at + 13));
        assert.doesNotMatch(output.text(), /a1B2a1B2/);
      }
      output.add(Buffer.from(' '.repeat(70_000)));
      output.end();
      assert.match(output.text(), /Token: \[masked\]\n\[masked\]\nDone\.\n/);
    }
  });

  it('beyond it keeps beginning and end, and says what is missing', () => {
    const output = new BoundedOutput();
    const lines = Array.from({ length: 100_000 }, (_, line) => `line ${line}\n`);
    for (const line of lines) output.add(Buffer.from(line));
    output.end();
    const text = output.text();
    const all = lines.join('');
    assert.ok(text.startsWith(all.slice(0, JOB_OUTPUT_HEAD_MAX)));
    assert.ok(text.endsWith(all.slice(-JOB_OUTPUT_TAIL_MAX)));
    const missing = all.length - JOB_OUTPUT_HEAD_MAX - JOB_OUTPUT_TAIL_MAX;
    assert.match(text, new RegExp(`\\[… ${missing} characters are left out here …\\]`));
  });
});
