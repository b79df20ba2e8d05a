/** Questions about the past read few commits, however many others there are. */
import assert from 'node:assert/strict';
import { timeline } from '../../src/app/results/timeline.js';
import { AUTOSAVE_MESSAGE } from '../../src/repo/history/autosave.js';
import {
  commitsNewestFirst,
  frontierAtTime,
  frontierNow,
  type Frontier,
} from '../../src/repo/history/frontier.js';
import { currentStateOf, stateAtFrontier } from '../../src/repo/past/past.js';
import { possiblyDifferingNodes } from '../../src/repo/past/differingNodes.js';
import { Replay } from '../../src/repo/past/replay.js';
import type { Replica } from '../../src/repo/replica.js';
import { World } from '../simulation/world.js';

const [RUNS, SAVES] = [2, 40];

describe('the past behind many autosaves', () => {
  let replica: Replica;
  let then: Frontier;
  const read = new Set<number>();

  before(async () => {
    const { first: ann } = await World.begin(1, 1);
    const save = async (path: string, text: string, message: string): Promise<void> => {
      ann.clock.jump(2_000);
      ann.files.save(path, Buffer.from(text));
      await ann.work.commit({ message });
    };
    await save('note.txt', 'First.', 'start');
    then = frontierNow(ann.replica.history);
    for (let run = 0; run < RUNS; run++) {
      for (let n = 0; n < SAVES; n++) await save(`${n % 3}.txt`, `${run} ${n}`, AUTOSAVE_MESSAGE);
      ann.clock.jump(600_000);
    }
    await save('note.txt', 'Second.', 'end');
    replica = ann.replica;
    const commit = replica.history.commit.bind(replica.history);
    replica.history.commit = (ref) => (read.add(ref.seq), commit(ref));
  });

  beforeEach(() => read.clear());

  it('shows and compares a file by its own commits', () => {
    // Single ops come from the log, without a decoded commit.
    const loaded = new Set<number>();
    const payload = replica.store.payload.bind(replica.store);
    replica.store.payload = (log, at) => (loaded.add(at.offset), payload(log, at));
    const past = stateAtFrontier(replica, then);
    const { node } = past.view.entry('note.txt')!;
    assert.equal(past.view.text(node), 'First.');
    const changed = possiblyDifferingNodes(replica, past, currentStateOf(replica), ['note.txt']);
    assert.deepEqual([[...changed], read.size + loaded.size], [[node], 1]);
  });

  it('sums up runs page by page, without reading their commits', () => {
    const saves: number[] = [];
    for (let after: string | undefined; saves.length === 0 || after !== undefined;) {
      const { items, next } = timeline(replica, { limit: 1, after, foldsRuns: true });
      saves.push(...items.map((item) => ('at' in item ? 0 : (item.autosaves?.saves ?? 0))));
      after = next ?? undefined;
    }
    assert.deepEqual(
      saves.filter((count) => count > 0),
      [SAVES, SAVES],
    );
    assert.equal(read.size, saves.length - RUNS);
  });
});

describe('a replay of a history in which a name is used again and again', () => {
  async function readsOfReplay(rounds: number): Promise<number> {
    const { first: ann } = await World.begin(1, 1);
    for (let n = 0; n < rounds; n++) {
      ann.files.save('inbox/new.txt', Buffer.from(`Letter ${n}.`));
      ann.files.save(`kept${n}.txt`, Buffer.from(`Note ${n}.`));
      await ann.work.commit({ message: 'add' });
      ann.files.rm('inbox');
      await ann.work.commit({ message: 'remove' });
    }
    const { history, tables } = ann.replica;
    let reads = 0;
    const overlay = tables.overlay.bind(tables);
    tables.overlay = () => {
      const past = overlay();
      const get = past.get.bind(past);
      past.get = (at) => (reads++, get(at));
      return past;
    };
    const replay = new Replay(ann.replica);
    for (const { record } of [...commitsNewestFirst(history, frontierNow(history))].reverse())
      replay.goTo({
        frontier: frontierAtTime(history, record.hlc),
        time: record.hlc,
        strong: null,
      });
    return reads;
  }

  it('reads the index in proportion to the commits', async () => {
    const [few, many] = [await readsOfReplay(10), await readsOfReplay(40)];
    // Growth with the square would give 16 times as many.
    assert.ok(many < 8 * few, `${many} reads for four times the commits, which took ${few}`);
  });
});
