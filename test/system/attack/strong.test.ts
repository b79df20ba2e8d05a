/** Thousands of strong requests to a voting anchor, from a member who is allowed to make them. */
import assert from 'node:assert/strict';
import {
  STRONG_FORWARDED_TOGETHER_MAX,
  STRONG_OPEN_REQUESTS_PER_DEVICE_MAX,
} from '../../../src/consensus/limits.js';
import { encodeCall, decodeReply } from '../../../src/consensus/driver/rpcMessages.js';
import { withFragmentation } from '../../../src/consensus/driver/pieces.js';
import { PRODUCT_TEST_MS } from '../../support/device.js';
import { Flood, requests, TERMS } from './flood.js';
import { Stage } from './stage.js';
import { assertMemoryBelow } from '../../support/measured.js';
import { ALL_ROUNDS } from '../../support/seed.js';

/** Allows for the greatest number of waiting requests, each with its proof and log entry. */
const MEMORY_MAX = 512 * 2 ** 20;

/** Together these connections send twice as many requests as one device may have waiting. */
const LINES = (2 * STRONG_OPEN_REQUESTS_PER_DEVICE_MAX) / STRONG_FORWARDED_TOGETHER_MAX;

/** The flood lasts until these are decided, which takes up to a minute for each. */
const COMMITS = 2;

describe('an anchor that votes, flooded with strong requests', function () {
  this.timeout(4 * PRODUCT_TEST_MS);
  let stage: Stage;
  before(async () => {
    stage = await Stage.set({ votes: true });
  });
  after(() => stage.strike());

  /** The anchor's answer to this many requests at once. Null if it closes the connection. */
  async function submit(count: number): Promise<string | null> {
    const { mallory, target } = stage;
    const channel = withFragmentation(await mallory.ask(target));
    const asked = requests(mallory, count);
    await channel.send(encodeCall({ ask: 'submit', ...TERMS, requests: asked }));
    for await (const frame of channel.frames()) {
      const answer = decodeReply(frame);
      await channel.close();
      return answer.say === 'refused' ? answer.code : answer.say;
    }
    return null;
  }

  it('refuses more at once than a message may hold, and says so in its log', async () => {
    const more = STRONG_FORWARDED_TOGETHER_MAX + 1;
    await stage.told(() => submit(more), new RegExp(`${more} requests at once`));
  });

  it('answers all that it lets wait, and says to the rest that it is busy', async () => {
    const each = Array.from({ length: LINES }, () => submit(STRONG_FORWARDED_TOGETHER_MAX));
    const said = await Promise.all(each);
    const busy = said.filter((answer) => answer === 'busy').length;
    console.log(`      ${LINES} lines, ${busy} of them told that it is busy`);
    assert.deepEqual(
      said.filter((answer) => answer !== 'busy' && answer !== 'reached'),
      [],
    );
  });

  // On a busy machine, this takes minutes. `test/consensus/driver/shares.test.ts` tests each device’s share.
  if (ALL_ROUNDS) {
    it('decides for another member meanwhile', async () => {
      const { mallory, target, desk } = stage;
      const indexes: number[] = [];
      const times: number[] = [];
      const flood = await Flood.begin(mallory, target);
      try {
        for (let at = 0; at < COMMITS; at++) {
          const startedMs = performance.now();
          const line = ['set', 'a.md', `n=${at}`, '--strong', '--timeout', '100s'];
          indexes.push(Number((await desk.json(line)).result?.['index']));
          times.push(Math.round(performance.now() - startedMs));
        }
      } finally {
        console.log(`      the flood: ${await flood.end()}`);
      }
      console.log(`      strong commits of another member: ${times.join(', ')} ms`);
      assert.ok(indexes.every(Number.isInteger), `no entries: ${indexes.join(', ')}`);
      assert.deepEqual(
        indexes,
        [...indexes].sort((a, b) => a - b),
      );
    });
  }

  it('has served the other member, in bounded memory', async () => {
    const { peak, text } = await stage.finish();
    console.log(`      ${text}`);
    assertMemoryBelow(peak, MEMORY_MAX, text);
  });
});
