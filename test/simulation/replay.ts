/** Compares a replay of a history with the states that are computed one by one. */
import assert from 'node:assert/strict';
import { isDeepStrictEqual } from 'node:util';
import {
  commitsNewestFirst,
  frontierAtTime,
  frontierNow,
} from '../../src/repo/history/frontier.js';
import { Replay, stateAtMomentSync } from '../../src/repo/past/api.js';
import type { Replica } from '../../src/repo/replica.js';
import type { View } from '../../src/repo/view.js';

function filesOf(view: View) {
  const files = [...view.walk()].filter(({ type }) => type !== 'folder');
  return new Map(
    files.map(({ path, node }) => {
      const fields = [...view.fields(node)].map(([name, { value }]) => [name, value]);
      return [path, { node, content: view.content(node), fields }];
    }),
  );
}

/** Reads only what the replay names as changed, as an export does. */
export function checkReplay(replica: Replica): void {
  const { history, strong } = replica;
  const commits = [...commitsNewestFirst(history, frontierNow(history))].reverse();
  const replay = new Replay(replica);
  let before = new Map();
  for (const [step, { record }] of commits.entries()) {
    const frontier = frontierAtTime(history, record.hlc);
    const isLast = step === commits.length - 1;
    const moment = { frontier, time: record.hlc, strong: isLast ? { index: strong.index } : null };
    const { state, changed } = replay.goTo(moment);
    const { view } = stateAtMomentSync(replica, moment);
    const now = filesOf(view);
    assert.equal(changed === null, step === 0, `the replay began again at commit ${step}`);
    for (const path of changed?.paths ?? [])
      assert.deepEqual(state.view.entry(path), view.entry(path), `${path} at commit ${step}`);
    for (const path of changed ? new Set([...before.keys(), ...now.keys()]) : []) {
      const [was, is] = [before.get(path), now.get(path)];
      if (isDeepStrictEqual(was, is)) continue;
      const isNamed =
        changed!.paths.includes(path) && (was?.node !== is?.node || changed!.nodes.has(is!.node));
      assert.ok(isNamed, `the replay doesn’t name ${path}, which commit ${step} changed`);
      if (is) assert.deepEqual(state.view.content(is.node), is.content, `${path} at ${step}`);
    }
    if (isLast || step % 8 === 7) assert.equal(state.view.hash(), view.hash(), `commit ${step}`);
    before = now;
  }
}
