/** Shows the outcome of `wn clone` and `wn join` on a plain screen. */
import type { JoinResult } from '../../app/copies/renewal.js';
import type { HostCloneResult } from '../../app/copies/ssh/cloneToHost.js';
import type { CloneResult } from '../../app/copies/ssh/getRight.js';
import { rightText } from '../../app/results/capabilities.js';
import { countWithNoun } from '../../app/results/counted.js';
import { countFiles } from '../../app/results/fileCount.js';
import { grantEndText } from '../../app/results/grantEnd.js';
import { repositoryLocationAt } from '../../app/workspace/location.js';
import { ResultWithExitCode, type Outcome } from '../../app/workspace/outcome.js';
import { withRepositoryAt } from '../../app/workspace/repository.js';
import { rethrowIfBug, WnError } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { OmittedFolders } from '../../repo/omittedFolders.js';
import type { CommandContext } from '../context.js';
import { styleFor, type TextOutput } from '../output.js';
import { renderAdoptedFiles } from './adoptedFiles.js';
import { renderNotices } from './notices.js';
import { roleInProse } from './memberWords.js';

type Counted<Result> = Result & {
  readonly files?: number | undefined;
  readonly hasMembers?: boolean;
};

/**
 * Adds the number of files for a plain screen, if the copy has them all. `folder` is a workspace on this
 * machine that has the same files.
 */
export async function withFileCount<Result extends JoinResult>(
  context: CommandContext,
  outcome: Outcome<Result>,
  folder?: string,
): Promise<Outcome<Counted<Result>>> {
  const isShown = styleFor(context).isPlain && !context.json && !context.quiet;
  if (!isShown || outcome instanceof ResultWithExitCode) return outcome;
  const location = repositoryLocationAt(folder ?? outcome.path);
  if (location === null) return outcome;
  const facts = await withRepositoryAt(context, location, async ({ replica }) => ({
    files: new OmittedFolders(replica).isEmpty ? countFiles(replica.view) : undefined,
    hasMembers: replica.authority.roster.isStarted,
  })).catch(rethrowIfBug);
  return facts instanceof WnError ? outcome : { ...outcome, ...facts };
}

export function renderClonedScreen(
  result: Counted<CloneResult | HostCloneResult>,
  out: TextOutput,
): void {
  const { bold, folder, when } = out.style;
  const { name, path, files, granted } = result;
  const what = files === undefined ? `"${name}"` : countWithNoun(files, 'file');
  const remote = 'remote' in result ? result.remote : null;
  if (remote === null) out.prose`Copied ${what} to ${folder(path)}.`;
  else out.prose`Copied ${what} to ${remote.url}, now the remote ${bold(remote.name)}.`;
  if ('installed' in result && result.installed !== undefined)
    out.prose`Installed wn ${result.installed.version} there.`;
  // Without a limit, the new device has what the user expects of an own device.
  if (granted !== undefined && (granted.path !== '' || !granted.act.includes('delegate')))
    out.prose`The right of ${granted.deviceName}: ${rightText({ ...granted, expires: null })}.`;
  const end = granted ?? { ...result, expires: result.expires ?? null };
  if (end.expires !== null) out.prose`${grantEndText('The new copy’s access', end, when)}.`;
  if (remote !== null && result.folder !== undefined)
    out.line('That folder had files already. wn on that machine reports:');
  renderRemarks(result, out);
  if (remote === null) renderHowToSync(result, out);
  else if (result.hasMembers === false)
    out.nextStep('On your next device, run', elsewhere(wn('clone', [remote.url])));
  else out.nextStep('To add your next device', wn('member invite', { out: 'FILE' }));
}

export function renderJoinedScreen(result: Counted<JoinResult>, out: TextOutput): void {
  const { bold, folder, when } = out.style;
  const { name, path, files, member, expires = null } = result;
  const count = files === undefined ? '' : `: ${countWithNoun(files, 'file')}`;
  out.prose`Joined "${name}"${count} in ${folder(path)}.`;
  if (member !== undefined)
    out.prose`This device belongs to ${bold(member.name)}, ${roleInProse(member, out.style)}.`;
  else if (expires !== null) out.prose`${grantEndText('Your access', { expires }, when)}.`;
  renderRemarks(result, out);
  renderHowToSync(result, out);
}

export function renderRemarks({ folder, unwritten = [], note }: JoinResult, out: TextOutput): void {
  if (folder !== undefined) renderAdoptedFiles(folder, out);
  renderNotices({ unwritten }, out);
  if (note !== undefined) out.prose(note);
}

/** For a folder that had files, `renderAdoptedFiles` names the next step. */
function renderHowToSync({ folder }: JoinResult, out: TextOutput): void {
  if (folder === undefined) out.nextStep('To sync it later', wn('sync'));
}
