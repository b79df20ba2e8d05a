/**
 * Adds a task, adds a note to it, and finishes it. Under a claim, each step sends one request with
 * its commits, because a storage that decides needs one push for each request.
 */
import { WnError, rethrowIfBug, safeAndNext } from '../../core/errors.js';
import { wn, workspacePath } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { createWorknode } from '../../tree/commit/edit.js';
import { replaceTextOps, requireFieldSupport, setFields } from '../../tree/commit/setFields.js';
import { parseAssignment } from '../../tree/fields/assignments.js';
import { withQuotedHandles } from '../../tree/fields/handles.js';
import { addOpsUnlessOwned, whyWriteIgnored } from '../../tree/fields/owned.js';
import { isAmong, STATUS } from '../../tree/fields/taskRules.js';
import { flowText } from '../../tree/fields/yamlText.js';
import { newTaskFile, type NewTask } from '../../tree/tasks/newTask.js';
import { endsWithNote, withNote } from '../../tree/tasks/notes.js';
import type { Task } from '../../tree/tasks/references.js';
import { readField } from '../../tree/text/readFields.js';
import { releaseClaim } from '../claims/claims.js';
import { prepareHandIn } from '../claims/handIn.js';
import { holderName } from '../claims/worktreeClaims.js';
import type { ConsensusClient } from '../group/client.js';
import { claimOn } from '../group/requests/claimsHere.js';
import { pushChangesOfFile } from '../remotes/catchUp.js';
import { commitUnlessBranchSwitched, confirmBranchSwitch } from '../remotes/gitBranch.js';
import { assignFields } from '../strong/assignFields.js';
import { FencedCommitter } from '../strong/fencing.js';
import type { Context } from '../workspace/context.js';
import type { Repository } from '../workspace/repository.js';
import { deviceLabel } from '../results/authorship.js';
import { chooseTask, type TaskChoice } from './ownClaim.js';
import { committerOf } from '../strong/commitLevel.js';
import { FILE_MESSAGES } from '../../tree/paths/fileMessages.js';
import { askAboutSecretsOnDisk } from '../workspace/secretQuestions.js';
import { utf8 } from '../../core/bytes.js';
import { refuseUncommittedSecret } from '../../tree/scan/secretCheck.js';
import type { HeldPath } from '../../tree/paths/holds.js';

export interface TaskChanged {
  readonly path: string;
  /** Present if there are remotes, and none has the change yet. */
  readonly unsent?: true;
}

export interface TaskClosed extends TaskChanged {
  readonly status: string;
  /** Changed files that couldn't be committed. Absent if there are none. */
  readonly refused?: readonly HeldPath[];
}

export const UNSENT_TEXT = say`no remote has this change yet; to send it: ${wn('sync')}`;

export async function addTask(
  context: Context,
  repository: Repository,
  task: NewTask,
  timeoutMs: number,
): Promise<TaskChanged> {
  const { replica, work } = repository;
  const file = newTaskFile(replica, work, task);
  const by = committerOf(context, repository, { token: undefined, timeout: timeoutMs });
  const made = { ...file, folder: false, type: null, message: null };
  await createWorknode(work, made, by);
  return pushed(context, repository, file.path, timeoutMs);
}

export async function noteTask(
  group: ConsensusClient,
  choice: TaskChoice,
  note: string,
  takesSecrets = false,
): Promise<TaskChanged> {
  if (note.trim() === '') {
    throw new WnError('usage', 'the note is empty', {
      safe: 'nothing was changed',
      hint: 'is a variable not set?',
    });
  }
  const { task, token } = await chooseTask(group, choice);
  const handIn = token === null ? null : prepareHandIn(group, token, choice.timeoutMs);
  await commitNote(group.repository, task, note, takesSecrets);
  await handIn?.();
  return pushed(group.context, group.repository, task.path, choice.timeoutMs);
}

interface ClosingOptions {
  readonly note: string | undefined;
  readonly status: string | undefined;
  /** True if the user has let in a secret of the note or the status. */
  readonly takesSecrets?: boolean;
}

/** Commits all changes on disk, sets the status, sends both, and releases the claim. */
export async function closeTask(
  group: ConsensusClient,
  choice: TaskChoice,
  options: ClosingOptions,
): Promise<TaskClosed> {
  const { context, repository } = group;
  const { replica, own } = repository;
  const { timeoutMs } = choice;
  const { task, token } = await chooseTask(group, choice);
  const { path } = task;
  if (token === null) await refuseOthersTask(group, task, timeoutMs);
  const status = finalStatus(repository, task, options.status);
  const assignments = [parseAssignment(`${STATUS}=${flowText(status)}`)];
  const { note = '', takesSecrets = false } = options;
  // Before anything is committed, so that a refused note changes nothing.
  if (!takesSecrets)
    refuseUncommittedSecret(own, { path, pieces: () => [utf8(`${note}\n${status}`)] });
  await confirmBranchSwitch(context, repository);
  const allowedSecrets = await askAboutSecretsOnDisk(context, own);
  replica.author.tokens = token === null ? [] : [token];
  const commit = {
    message: FILE_MESSAGES.work(path),
    unattended: !context.interactive,
    allowedSecrets,
  };
  const { refused } = await commitUnlessBranchSwitched(repository, commit, own);
  // An agent repeats the command after a failure or an unknown outcome.
  const isNoted = endsWithNote(replica.view.text(task.node), note);
  await commitNote(repository, task, isNoted ? '' : note, takesSecrets);
  // A message would need a further commit after the request, and so a further push.
  const request = { path, assignments, message: null, takesSecrets };
  // After `wn set --strong`, only strong commits can change the status.
  const strong = whyWriteIgnored(replica.view.record(task.node).strong, [[STATUS]]) !== null;
  const level = { strong, token: token ?? undefined, timeout: timeoutMs };
  if (token === null) {
    await assignFields(context, repository, request, level);
  } else {
    try {
      const isOpen = readField(replica, task.node, path, STATUS) !== status;
      if (isOpen && strong) await assignFields(context, repository, request, level);
      else if (isOpen) {
        const committer = new FencedCommitter(group, token, timeoutMs, 'release');
        await setFields(repository.work, request, committer);
      }
      // The status was right already, or had a conflict and went into an ordinary commit.
      if (claimOn(replica, task.node)?.token === token) await releaseClaim(group, token, timeoutMs);
    } catch (error) {
      throw notClosedError(rethrowIfBug(error), path);
    }
  }
  const sent = await pushed(context, repository, path, timeoutMs);
  return { ...sent, status, ...(refused.length > 0 && { refused }) };
}

/** Also puts quotes around handles, so that the file can show a new status. */
async function commitNote(
  repository: Repository,
  { node, path }: Task,
  note: string,
  takesSecrets: boolean,
): Promise<void> {
  const { replica, own } = repository;
  requireFieldSupport(path);
  await own.change(FILE_MESSAGES.note(path), (draft) => {
    draft.takesSecrets = takesSecrets;
    if (replica.view.content(node).kind !== 'text') {
      throw new WnError('invalid', `${path} isn’t text`, {
        safe: 'nothing was changed',
        hint: 'save it as UTF-8',
      });
    }

    const by = { name: deviceLabel(replica, replica.device), ms: replica.ports.clock.wallMs() };
    const text = withNote(withQuotedHandles(replica.view.text(node)), note, by);
    const hint = safeAndNext(
      'nothing was changed',
      say`first release its text: ${wn('strong release', [workspacePath(path), 'body'])}`,
    );
    addOpsUnlessOwned(draft, replica, replaceTextOps(own, draft, node, text), hint);
  });
}

/** Throws `invalid` before anything is committed, if `wn.yaml` wouldn't allow the status. */
function finalStatus(
  { replica, work }: Repository,
  { node, path }: Task,
  asked: string | undefined,
): string {
  requireFieldSupport(path);
  const schema = work.schema();
  const { done } = schema.taskRulesOf(path);
  const now = readField(replica, node, path, STATUS) ?? null;
  const usual =
    isAmong(now, done) && now !== null ? now : done === 'any' ? 'done' : (done[0] ?? 'done');
  const declared = schema.fieldOf(path, null, STATUS)?.values ?? [];
  const wanted = asked ?? (typeof usual === 'string' ? usual : flowText(usual));
  const status =
    declared.find((each): each is string => typeof each === 'string' && isAmong(each, [wanted])) ??
    wanted;
  if (status !== now) schema.check(path, null, STATUS, status, { crdt: 'register', value: now });
  return status;
}

/** The claim that this copy knows may have ended since. */
async function refuseOthersTask(
  group: ConsensusClient,
  { node, path }: Task,
  timeoutMs: number,
): Promise<void> {
  const { replica } = group.repository;
  if (claimOn(replica, node) !== null) await group.refresh(timeoutMs);
  const held = claimOn(replica, node);
  if (held === null) return;
  throw new WnError('conflict', `${holderName(group.repository, node, held)} has claimed ${path}`, {
    safe: 'nothing was changed',
    hint: say`to set its status anyway: ${wn('set', [workspacePath(path), 'status=VALUE'])}`,
  });
}

function notClosedError({ code, message, details }: WnError, path: string): WnError {
  const next =
    code === 'fenced'
      ? say`to send it anyway: ${wn('sync')}`
      : say`to try again: ${wn('close', [workspacePath(path)])}`;
  return new WnError(code, message, { hint: say`your work is committed here; ${next}`, details });
}

/** Members that only sync with a remote need the commits there, too. */
async function pushed(
  context: Context,
  repository: Repository,
  path: string,
  timeoutMs: number,
): Promise<TaskChanged> {
  const isSent = await pushChangesOfFile(context, repository, path, timeoutMs / 2);
  return { path, ...(!isSent && { unsent: true }) };
}
