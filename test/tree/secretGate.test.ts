/**
 * New content can't be committed past the check for secrets. A working copy checks each draft, whoever
 * fills it. Each way around that is listed here with its reason, so a new one fails this test.
 */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ATTRIBUTE } from '../../src/core/model/op.js';
import type { Value } from '../../src/crdt/value.js';
import { encodeBlobRef } from '../../src/repo/blobs/api.js';
import { StrongDraft } from '../../src/tree/commit/strongDraft.js';
import { registerOverwriteOp } from '../../src/tree/fields/fieldOps.js';
import { textOps } from '../../src/tree/text/textOps.js';
import { textHeadsOf } from '../../src/tree/text/renderFile.js';
import { World } from '../simulation/world.js';

const SRC = join(import.meta.dirname, '../../src');
const TOKEN = `ghp_${'a1B2'.repeat(9)}`;

function filesWith(pattern: RegExp): string[] {
  return readdirSync(SRC, { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts') && pattern.test(readFileSync(join(SRC, file), 'utf8')))
    .map((file) => file.replaceAll('\\', '/'))
    .sort();
}

const listed = (byReason: Record<string, string[]>): string[] =>
  Object.values(byReason).flat().sort();

describe('the check for secrets', () => {
  it('refuses a token in each kind of op, from a caller that knows nothing of it', async () => {
    const world = await World.begin(1, 1);
    const { files, work, replica } = world.device(0);
    files.save('a.md', `${TOKEN.slice(0, -1)}\n`);
    world.passTime();
    await work.commit({ message: null });
    const { node } = replica.view.entry('a.md')!;
    const blob = await replica.transact(async () => {
      const ref = await replica.blobs.storeSoon(Buffer.from(`${'word '.repeat(50_000)}${TOKEN}`));
      await replica.flush(null);
      return encodeBlobRef(ref);
    }, 1_000);
    const write = (key: string | number, value: Value) =>
      registerOverwriteOp(replica, node, [key], value);
    const changes = {
      'the last character': () => textOps(replica, node, textHeadsOf(replica, node), [[10, '2']]),
      'a field': () => [write('token', TOKEN)],
      'a nested field': () => [write('run', new Map([['env', [TOKEN]]]))],
      'the name of a field': () => [write(TOKEN, 1)],
      bytes: () => [write(ATTRIBUTE.body, Buffer.from(TOKEN)), write(ATTRIBUTE.format, 'whole')],
      'a blob': () => [write(ATTRIBUTE.body, blob), write(ATTRIBUTE.format, 'whole')],
      'a new name': () => [{ op: 'place', node, parent: replica.root, name: '.env' } as const],
    };
    for (const [what, ops] of Object.entries(changes)) {
      const change = async () => work.change(null, (draft) => ops().forEach((op) => draft.add(op)));
      await assert.rejects(change, { code: 'secret' }, what);
    }
    const strong = new StrongDraft(replica, new Uint8Array(16));
    await assert.rejects(
      work.plan(strong, (draft) => draft.add(write(ATTRIBUTE.body, TOKEN))),
      { code: 'secret' },
    );
    await assert.rejects(
      async () => work.change(null, (draft) => void draft.create(replica.root, 'id_rsa', 'file')),
      { code: 'secret' },
    );
    assert.equal(replica.view.text(node), `${TOKEN.slice(0, -1)}\n`);
  });

  it('has no other way to make a commit', () => {
    const known = {
      'has the check': ['tree/commit/workCopy.ts'],
      'checks the typed text in app/runner/secrets.ts, and a build in app/deploy/build.ts': [
        'app/runner/anchorAccess.ts',
        'app/runner/ownCommits.ts',
      ],
      'commits only on trial, in memory': ['tree/commit/hookPoints.ts'],
      'repeats what the history has': [
        'repo/restamp.ts',
        'tree/commit/keepEdited.ts',
        'tree/history/voidedWork.ts',
      ],
      'writes only records of wn': [
        ...['app/copies/renewal.ts', 'app/delivery/followers.ts', 'app/workspace/afterPurge.ts'],
        ...['app/workspace/voidRecord.ts', 'repo/introduction.ts'],
      ],
    };
    assert.deepEqual(
      filesWith(/author\.(?:commit|commitLarge|remake)\(|signRunnerChanges\(/),
      listed(known),
    );
  });

  it('has no other way to write to the strong log', () => {
    const known = {
      'fills its draft through WorkCopy.plan': [
        'app/strong/fencing.ts',
        'app/strong/strongCommit.ts',
        'tree/commit/strongDraft.ts',
      ],
      'checks the typed text in app/runner/secrets.ts': [
        'app/runner/summary/planSlots.ts',
        'app/runnerHost/planning.ts',
      ],
      'masks what a job has made': ['jobs/client/recorder.ts', 'jobs/client/transitions.ts'],
      'repeats what the history has': [
        'app/conflicts/conflictList.ts',
        'app/strong/voidDecisions.ts',
        'jobs/triggers/createRun.ts',
      ],
      'writes only numbers and records of wn': [
        ...[
          'app/anchors/settleFork.ts',
          'app/history/moveTag.ts',
          'app/runnerHost/reservations.ts',
        ],
        ...['app/strong/lowerNumbers.ts', 'app/strong/marking.ts', 'app/strong/purgeOrders.ts'],
        ...[
          'app/strong/raiseNumbers.ts',
          'app/strong/releaseFields.ts',
          'jobs/client/clearedKeys.ts',
        ],
      ],
    };
    assert.deepEqual(filesWith(/new StrongDraft\(|action: 'set',/), listed(known));
  });

  it('is skipped for no other reason', () => {
    const known = {
      'the user has said so': [
        ...['app/git/importGit.ts', 'app/strong/runUnderClaim.ts', 'app/sync/commitFiles.ts'],
        ...['app/sync/commitStep.ts', 'app/tasks/changeTasks.ts', 'app/trouble/answers.ts'],
        ...[
          'jobs/client/control.ts',
          'jobs/client/submit.ts',
          'tree/commit/edit.ts',
          'tree/commit/setFields.ts',
        ],
      ],
      'was checked or masked before': [
        'app/runner/secrets.ts',
        'app/strong/fencing.ts',
        'jobs/builds/outputRecord.ts',
        'jobs/client/logs.ts',
        'tree/commit/exactFiles.ts',
      ],
      'repeats what the history has': [
        ...['app/purge/purge.ts', 'app/strong/undoEdits.ts', 'app/strong/voidDecisions.ts'],
        ...['app/trouble/answerSaves.ts', 'tree/conflicts/resolve.ts', 'tree/history/adopt.ts'],
        ...['tree/history/restore.ts', 'tree/history/undo.ts', 'tree/history/undoPeriod.ts'],
        'tree/conflicts/joinNotes.ts',
      ],
    };
    const skipping = /\.takesSecrets = |takesSecrets: true|allowedSecrets(?::| =) /;
    assert.deepEqual(filesWith(skipping), listed(known));
  });
});
