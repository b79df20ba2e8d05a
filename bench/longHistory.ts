/**
 * Gives a file a long history from two devices, much faster than commands can. As a program:
 * `node --import ./scripts/typescript.mjs bench/longHistory.ts FOLDER [COMMITS]` makes the copies FOLDER/desk and FOLDER/lap with the
 * file plan.md. Their `WN_HOME` is FOLDER/desk-home and FOLDER/lap-home.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { LOCK_TIMEOUT_MS } from '../src/core/limits.js';
import { diffToTextRuns } from '../src/crdt/diff/diff.js';
import { openCurrentRepository, type Repository } from '../src/app/workspace/repository.js';
import { contextIn } from '../src/library/openWorkspace.js';
import { AUTOSAVE_MESSAGE } from '../src/repo/history/autosave.js';
import { advertisedLogHeads, ingestRuns, runsMissingFromPeer } from '../src/repo/runs.js';
import { nodeAt } from '../src/tree/commit/workCopy.js';
import { textHeadsOf } from '../src/tree/text/renderFile.js';
import { textOps } from '../src/tree/text/textOps.js';
import { run } from './measure.js';
import { PLAN, planText, withEditNumber } from './plan.js';

export interface Copy {
  readonly root: string;
  /** The device's `WN_HOME`. */
  readonly home: string;
}

const WN = join(import.meta.dirname, '../bin/wn.js');
const COMMITS_PER_SYNC = 20;

export function wnIn({ root, home }: Copy, ...args: readonly string[]): ReturnType<typeof run> {
  return run([process.execPath, WN, ...args], { cwd: root, env: { WN_HOME: home } });
}

/**
 * Two copies of a new workspace whose only file is the plan. `lap` has `desk` as its remote. More
 * devices can join with the file `ticket` in `folder`.
 */
export function makeCopies(folder: string, rights = 'write'): readonly [desk: Copy, lap: Copy] {
  const named = (name: string): Copy => ({
    root: join(folder, name),
    home: join(folder, `${name}-home`),
  });
  const [desk, lap, ticket] = [named('desk'), named('lap'), join(folder, 'ticket')];
  mkdirSync(desk.root, { recursive: true });
  writeFileSync(join(desk.root, PLAN), planText());
  wnIn(desk, 'init', '--no-recovery-key');
  wnIn(desk, 'commit', '-m', 'start');
  wnIn(desk, 'invite', '--act', rights, '--via', desk.root, '--out', ticket);
  wnIn({ ...lap, root: folder }, 'join', ticket, lap.root);
  return [desk, lap];
}

export async function openCopy({ root, home }: Copy): Promise<Repository> {
  const env = { ...process.env, WN_HOME: home };
  return openCurrentRepository(contextIn(root, env, new AbortController().signal));
}

/** Gives `to` the commits that it lacks, and writes its files. */
export async function passCommits(from: Repository, to: Repository): Promise<void> {
  const runs = runsMissingFromPeer(from.replica, advertisedLogHeads(to.replica.history));
  await ingestRuns(to.replica, [...runs]);
  await to.own.updateFiles();
}

/** Both devices change single lines of a committed file, and sync after every 20 commits. */
export async function growHistory(
  copies: readonly [Copy, Copy],
  path: string,
  commits: number,
): Promise<void> {
  const [one, other] = [await openCopy(copies[0]), await openCopy(copies[1])];
  for (let first = 0; first < commits; first += COMMITS_PER_SYNC) {
    for (const [side, { replica, signer }] of [one, other].entries()) {
      const node = nodeAt(replica, path);
      await replica.transact(async () => {
        for (let at = first + side; at < first + COMMITS_PER_SYNC; at += 2) {
          const draft = await replica.author.draft(AUTOSAVE_MESSAGE);
          const text = replica.view.text(node);
          const runs = diffToTextRuns(text, withEditNumber(text, at));
          for (const op of textOps(replica, node, textHeadsOf(replica, node), runs)) draft.add(op);
          replica.author.commit(draft);
        }
        await replica.flush(await signer());
      }, LOCK_TIMEOUT_MS);
    }
    await passCommits(one, other);
    await passCommits(other, one);
  }
  await one.close();
  await other.close();
}

if (process.argv[1] === import.meta.filename) {
  const [folder = 'long-history', commits = '10000'] = process.argv.slice(2);
  await growHistory(makeCopies(resolve(folder)), PLAN, Number(commits));
}
