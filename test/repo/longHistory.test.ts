/** A file with a long history: its edits read few commits, and checkpoints change no text. */
import assert from 'node:assert/strict';
import { WnError } from '../../src/core/errors.js';
import { ATTRIBUTE } from '../../src/core/model/op.js';
import { TextDocument } from '../../src/crdt/text/document.js';
import { encodeNode } from '../../src/repo/fold/node.js';
import { frontierNow } from '../../src/repo/history/frontier.js';
import { key } from '../../src/repo/index/tables.js';
import { nodeAtFrontier, stateAtFrontier, type FoldedState } from '../../src/repo/past/past.js';
import { advertisedLogHeads, ingestRuns, runsMissingFromPeer } from '../../src/repo/runs.js';
import { nodeAt } from '../../src/tree/commit/workCopy.js';
import { undo } from '../../src/tree/history/undo.js';
import type { Device } from '../simulation/device.js';
import { World } from '../simulation/world.js';

const PATH = 'plan.txt';
const LINES = 12;

function textOf({ work }: Device): string {
  return Buffer.from(work.dir.read(PATH) ?? []).toString();
}

let saves = 0;

async function save(device: Device, line: number): Promise<void> {
  const lines = textOf(device).split('\n');
  device.clock.jump(2_000);
  device.files.save(PATH, Buffer.from(lines.with(line, `Save ${(saves += 1)}.`).join('\n')));
  await device.work.commit({ message: null });
}

async function pass(from: Device, to: Device): Promise<void> {
  const runs = runsMissingFromPeer(from.replica, advertisedLogHeads(to.replica.history));
  await ingestRuns(to.replica, [...runs]);
  await to.work.updateFiles();
}

/** The first two devices save at the same time, in different lines. */
async function editTogether(world: World, rounds: number): Promise<void> {
  const [ann, ben] = [world.device(0), world.device(1)];
  for (let round = 0; round < rounds; round += 1) {
    await save(ann, round % 4);
    await save(ben, 4 + (round % 4));
    await pass(ann, ben);
    await pass(ben, ann);
  }
}

async function begin(lineCount = LINES): Promise<World> {
  const world = await World.begin(1, 3);
  const lines = Array.from({ length: lineCount }, (_, at) => `Line ${at}.\n`);
  world.first.files.save(PATH, Buffer.from(lines.join('')));
  await world.first.work.commit({ message: null });
  for (const device of world.devices.slice(1)) await world.sync(device, world.first);
  return world;
}

/** The number of different commits that `work` reads in a new process. */
async function commitsRead(device: Device, work: () => Promise<unknown>): Promise<number> {
  await device.reopen();
  const { history } = device.replica;
  const read = new Set<string>();
  const commit = history.commit.bind(history);
  history.commit = (ref) => (read.add(`${ref.log}/${ref.seq}`), commit(ref));
  await work();
  return read.size;
}

function assertAsWholeHistory(device: Device): void {
  const { replica } = device;
  const node = nodeAt(replica, PATH);
  const { documents } = replica.fold;
  const history = () => documents.ops(node, replica.view.record(node).document!);
  const whole = TextDocument.open({ name: PATH, history });
  assert.equal(textOf(device), whole.text());
  assert.deepEqual(documents.clashes(node), whole.clashes());
}

describe('a file with a long history', function () {
  it('reads few commits for an edit, an arrival and a merge', async () => {
    const world = await begin();
    const [ann, ben] = [world.device(0), world.device(1)];
    await editTogether(world, 40);
    // From here on, the versions that Ben's edits have replaced on Ann's disk get older and older.
    for (let at = 0; at < 60; at += 1) await save(ann, at % 4);
    await pass(ann, ben);
    await save(ben, 5);
    const counts = [
      await commitsRead(ann, () => save(ann, 0)),
      await commitsRead(ben, () => pass(ann, ben)),
      await commitsRead(ben, () => save(ben, 6)),
      await commitsRead(ann, () => pass(ben, ann)),
    ];
    assert.ok(Math.max(...counts) <= 24, `commits read: ${counts.join(', ')}`);
    assertAsWholeHistory(ann);
    const stored = [...ann.replica.tables.prefix(key.table('checkpoint'))].length;
    assert.ok(stored <= 8, `${stored} checkpoints`);
  });

  it('repeats no earlier merge of a long text, from the first merge on', async () => {
    const world = await begin(1_000);
    const ann = world.device(0);
    const counts = [];
    for (let round = 0; round < 9; round += 1) {
      await editTogether(world, 1);
      counts.push(await commitsRead(ann, () => save(ann, 9)));
      assertAsWholeHistory(ann);
    }
    assert.ok(Math.max(...counts) <= 8, `commits read: ${counts.join(', ')}`);
  });

  it('keeps no whole copy of an imported text in the index, and none is wrong', async () => {
    const world = await begin(2_000);
    const [ann, ben] = [world.device(0), world.device(1)];
    await editTogether(world, 6);
    for (let at = 0; at < 30; at += 1) await save(ann, 60 * at);
    await pass(ann, ben);
    await ben.reindex();
    for (const device of [ann, ben]) {
      await device.replica.transact(() => device.replica.indexCopy.save());
      await device.reopen();
      assertAsWholeHistory(device);
      for (const table of ['text', 'checkpointText'] as const) {
        const sizes = Array.from(
          device.replica.tables.prefix(key.table(table)),
          (row) => row[1].length,
        );
        assert.ok(sizes.length > 0 && Math.max(...sizes) < 2_000, `${table}: ${sizes.join()}`);
      }
    }
    ann.files.save(PATH, Buffer.from('All new.\n'.repeat(2_000)));
    await ann.work.commit({ message: null });
    await ann.replica.transact(() => ann.replica.indexCopy.save());
    await ann.reopen();
    assertAsWholeHistory(ann);
  });

  it('keeps its text, and no unwritten patch, if the disk refuses the patch', async () => {
    const ann = (await begin(2_000)).device(0);
    await save(ann, 7);
    const { replica } = ann;
    replica.tables.flush = () => {
      throw new WnError('disk_full', 'full');
    };
    await replica.transact(() => replica.indexCopy.save());
    assert.equal(replica.tables.dirty, false);
    await ann.reopen();
    assertAsWholeHistory(ann);
    assert.equal(ann.replica.view.text(nodeAt(ann.replica, PATH)), textOf(ann));
  });

  it('keeps few checkpoints of a large text without merges', async () => {
    const world = await begin(30_000);
    const ann = world.device(0);
    for (let at = 0; at < 40; at += 1) await save(ann, at);
    assert.equal(ann.replica.fold.documents.checkpointsOf(nodeAt(ann.replica, PATH)).length, 1);
  });

  it('reads few commits for an undo, and finds the same bases as the whole history', async () => {
    const world = await begin();
    const ann = world.device(0);
    await editTogether(world, 25);
    const before = textOf(ann);
    await save(ann, 9);
    assert.ok((await commitsRead(ann, () => undo(ann.work, null))) <= 24);
    assert.equal(textOf(ann), before);

    const { view, fold } = ann.replica;
    const node = nodeAt(ann.replica, PATH);
    const ops = [...fold.documents.ops(node, view.record(node).document!)];
    for (const some of [ops, ops.filter((_, at) => at % 7 === 3)]) {
      assert.deepEqual(
        fold.documents.basesOf(node, some),
        some.map(({ base }) => base),
      );
    }
  });

  it('reads few commits for a decision, with the result of folding all ops again', async () => {
    const world = await begin();
    const ann = world.device(0);
    await editTogether(world, 25);
    const [node, author] = [nodeAt(ann.replica, PATH), ann.replica.device];
    const path = [ATTRIBUTE.body];
    const effects = [
      { effect: 'claimed', node, token: 1, owner: author, leaseMs: 1_000, renewal: 0 },
      { effect: 'set', node, path: ['status'], type: 0, value: 'done' },
      { effect: 'set', node, path, type: 0, value: 'Decided.\n' },
      { effect: 'released', node, path },
      { effect: 'ended', node, token: 1 },
    ] as const;
    for (const [at, effect] of effects.entries()) {
      // The time 1 makes all edits newer than the decision, which overrules them.
      const change = { index: at + 1, request: '00'.repeat(32), author, hlc: 1n, timeMs: 0 };
      const read = await commitsRead(ann, () => ann.takeStrong([{ ...change, effects: [effect] }]));
      assert.ok(read <= 4, `${effect.effect} read ${read} commits`);
      const again = nodeAtFrontier(ann.replica, node, frontierNow(ann.replica.history));
      assert.deepEqual(encodeNode(ann.replica.fold.node(node)), encodeNode(again.fold.node(node)));
    }
    assert.ok(ann.replica.fold.node(node).conflict);
  });

  it('merges an edit of its first version, and keeps the conflict through further edits', async () => {
    const world = await begin();
    const [ann, cem] = [world.device(0), world.device(2)];
    await save(cem, 10);
    await save(ann, 10);
    await editTogether(world, 25);
    await pass(cem, ann);
    await editTogether(world, 15);
    await ann.reopen();
    await save(ann, 0);
    assert.equal(ann.replica.fold.documents.clashes(nodeAt(ann.replica, PATH)).length, 1);
    assertAsWholeHistory(ann);
  });

  it('has each earlier state in its past, and reads few commits for a recent one', async () => {
    const world = await begin();
    const ann = world.device(0);
    const node = nodeAt(ann.replica, PATH);
    const stateOf = ({ view }: FoldedState) => [view.text(node), encodeNode(view.record(node))];
    const states = [];
    for (let round = 0; round < 40; round += 1) {
      await (round % 3 === 0 ? save(ann, 9) : editTogether(world, 1));
      states.push({ at: frontierNow(ann.replica.history), state: stateOf(ann.replica) });
    }
    for (const { at, state } of states)
      assert.deepEqual(stateOf(stateAtFrontier(ann.replica, at)), state);
    const { at } = states.at(-2)!;
    const read = await commitsRead(ann, async () => stateOf(stateAtFrontier(ann.replica, at)));
    assert.ok(read <= 24, `${read} commits`);
  });

  it('shows its past, and drops the edits of a revoked device that checkpoints include', async () => {
    const world = await begin();
    const [ann, ben] = [world.device(0), world.device(1)];
    await editTogether(world, 20);
    const [then, thenText] = [frontierNow(ann.replica.history), textOf(ann)];
    await editTogether(world, 20);
    const node = nodeAt(ann.replica, PATH);
    assert.equal(stateAtFrontier(ann.replica, then).view.text(node), thenText);

    const [cap] = ann.replica.authority.deviceOf(ben.signer.publicKey).caps;
    const log = ben.replica.author.writingLog();
    const cut = [{ log, seq: then.get(log)! }];
    await ann.work.change(null, (draft) => draft.add({ op: 'revoke', cap: cap!, cut, spared: [] }));
    assert.equal(textOf(ann).split('\n')[5], thenText.split('\n')[5]);
    for (let at = 0; at < 20; at += 1) await save(ann, at % 8);
    assert.ok((await commitsRead(ann, () => save(ann, 5))) <= 24);
    assertAsWholeHistory(ann);
  });
});
