import assert from 'node:assert/strict';
import { askUntilAnswered } from '../../src/app/group/askMembers.js';
import { WnError, type ErrorCode } from '../../src/core/errors.js';
import { REDIAL_BACK_OFF } from '../../src/consensus/limits.js';
import type { Contact } from '../../src/app/group/contacts.js';
import { SimClock } from '../sim/clock.js';
import { SimRng } from '../sim/random.js';

const end = { close: () => Promise.resolve() } as unknown as Contact;

interface Asked {
  readonly answer: string;
  readonly atMs: readonly number[];
}

/** Asks two voters, reachable or not. Answers come in the order of `said`; the last one repeats. */
async function asked(
  said: readonly (ErrorCode | 'yes')[],
  { timeoutMs = 10_000, isReached = true } = {},
): Promise<Asked> {
  const clock = new SimClock();
  const atMs: number[] = [];
  const next = (): Promise<string> => {
    const word = said[Math.min(atMs.length, said.length - 1)] ?? 'yes';
    atMs.push(clock.monotonicMs());
    return word === 'yes' ? Promise.resolve(word) : Promise.reject(new WnError(word, word));
  };
  const reach = (): Promise<Contact> => (isReached ? Promise.resolve(end) : next().then(() => end));
  let answer: string | null = null;
  const question = {
    clock,
    rng: new SimRng(1),
    timeoutMs,
    contacts: () => Promise.resolve([[reach, () => reach()]]),
    ask: next,
  };
  askUntilAnswered(question).then(
    (value) => (answer = value),
    (error: unknown) => (answer = (error as WnError).code),
  );
  await clock.runUntil(() => answer !== null, 10 * timeoutMs);
  return { answer: answer ?? 'nothing', atMs };
}

describe('asking the group', () => {
  it('goes on while all fail, and has the answer of the first who is back', async () => {
    const { answer, atMs } = await asked([...Array<ErrorCode>(9).fill('unreachable'), 'yes']);
    assert.deepEqual([answer, atMs.length], ['yes', 10]);
  });

  it('ends with its time, not before, and asks ever more seldom', async () => {
    const { answer, atMs } = await asked(['unreachable'], { timeoutMs: 60_000, isReached: false });
    assert.equal(answer, 'no_quorum');
    const last = atMs.at(-1) ?? 0;
    assert.ok(last > 59_000 && last <= 60_000, `${last} ms`);
    assert.ok(atMs.length < (4 * 60_000) / REDIAL_BACK_OFF.maxMs, `${atMs.length} times`);
  });

  it('hears out who was reached in time: what was decided may take longer to come', async () => {
    const clock = new SimClock();
    let line: AbortSignal | null = null;
    const reach = (signal: AbortSignal): Promise<Contact> => {
      line = signal;
      return Promise.resolve(end);
    };
    const ask = (): Promise<boolean> =>
      new Promise((resolve) => void clock.after(20_000, () => resolve(line?.aborted === false)));
    let isHeard = false;
    void askUntilAnswered({
      clock,
      rng: new SimRng(1),
      timeoutMs: 10_000,
      contacts: () => Promise.resolve([[reach]]),
      ask,
    }).then((heard) => (isHeard = heard));
    await clock.runUntil(() => isHeard, 30_000);
    assert.ok(isHeard);
  });

  it('never forgets that it may have been done', async () => {
    assert.equal((await asked(['unknown_outcome', 'busy'])).answer, 'unknown_outcome');
  });

  it('is over at once where all say no, or nobody is there to be asked', async () => {
    assert.deepEqual(await asked(['denied']), { answer: 'denied', atMs: [0, 0] });
    const clock = new SimClock();
    const question = {
      clock,
      rng: new SimRng(1),
      timeoutMs: 10_000,
      contacts: () => Promise.resolve([]),
    };
    await assert.rejects(askUntilAnswered({ ...question, ask: () => Promise.resolve() }), {
      code: 'no_quorum',
      message: 'no remote leads to the consensus group',
    });
    assert.equal(clock.monotonicMs(), 0);
  });

  it('needs a right, not patience, where all were there and let it in nowhere', async () => {
    assert.deepEqual(await asked(['denied'], { isReached: false }), {
      answer: 'denied',
      atMs: [0, 0],
    });
    const { answer } = await asked(['denied', 'unreachable'], { isReached: false });
    assert.equal(answer, 'no_quorum', 'another may let it in later');
  });

  it('tells silence from having nobody to ask', async () => {
    const clock = new SimClock();
    const reach = (): Promise<Contact> => new Promise(() => undefined);
    const question = {
      clock,
      rng: new SimRng(1),
      timeoutMs: 10_000,
      contacts: () => Promise.resolve([[reach]]),
    };
    let said: WnError | null = null;
    askUntilAnswered({ ...question, ask: () => Promise.resolve() }).catch(
      (error: unknown) => (said = error as WnError),
    );
    await clock.runUntil(() => said !== null, 30_000);
    assert.match(String(said), /no voter answered in time/);
  });
});
