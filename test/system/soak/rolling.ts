/**
 * Replaces three anchors one after the other while clients write. Every write must succeed in the
 * end. Failed ones are repeated at once, as a script would do. Reports the longest time that a
 * client had to wait.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { AnchorGroup } from '../support/anchorgroup.js';
import { Session } from '../support/session.js';

const ANCHORS = 3;
const TIMEOUT = '2s';

interface Figures {
  writes: number;
  failed: number;
  /** Longest time from a write's first failure to its answer. */
  withoutMs: number;
}

export async function runRolling(clients: number): Promise<string> {
  const group = await AnchorGroup.begin(ANCHORS, clients);
  const sessions: Session[] = [];
  const figures: Figures = { writes: 0, failed: 0, withoutMs: 0 };
  try {
    for (let at = 1; at <= clients; at++) {
      const agent = group.desk.in(join(group.folder, `agent-${at}`));
      const rights = ['--as', `agent-${at}`, '--act', 'write,strong'];
      await group.desk.json(['clone', '.', agent.root, ...rights]);
      sessions.push(new Session(agent));
    }
    let done = false;
    const replace = async (): Promise<void> => {
      for (const anchor of [...group.anchors]) await group.replace(anchor);
    };
    await Promise.all([
      replace().finally(() => (done = true)),
      ...sessions.map((session, at) => write(session, at + 1, () => done, figures)),
    ]);
    const { writes, failed, withoutMs } = figures;
    return (
      `${ANCHORS} anchors replaced under ${writes} writes of ${clients}: ${failed} failed at first, ` +
      `answered ${withoutMs.toFixed(0)} ms later at most`
    );
  } finally {
    for (const session of sessions) session.end();
    await group.clear();
  }
}

async function write(
  session: Session,
  task: number,
  isDone: () => boolean,
  figures: Figures,
): Promise<void> {
  let count = 0;
  for (; !isDone(); count++) {
    const put = ['set', `tasks/${task}.md`, `status=${count}`, '--strong', '--timeout', TIMEOUT];
    let { ok, error } = await session.run(put);
    const failedMs = performance.now();
    figures.writes += 1;
    if (ok) continue;
    figures.failed += 1;
    while (!ok) {
      assert.equal(
        error?.code === 'no_quorum' || error?.code === 'unknown_outcome',
        true,
        error?.message,
      );
      const isKept = error?.code === 'unknown_outcome';
      const again = isKept ? ['commit', '--resume', '--timeout', TIMEOUT] : put;
      ({ ok, error } = await session.run(again));
    }
    figures.withoutMs = Math.max(figures.withoutMs, performance.now() - failedMs);
  }
  const { result } = await session.run([
    'show',
    `tasks/${task}.md`,
    '--strong',
    '--timeout',
    '30s',
  ]);
  const { status } = (result?.['fields'] ?? {}) as { readonly status?: unknown };
  if (count > 0) assert.equal(String(status), String(count - 1));
}
