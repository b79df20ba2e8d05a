/** Runs the command of `wn claim -- COMMAND`, and hands its work in. A `LeaseKeeper` keeps the claim. */
import { join } from 'node:path';
import { orNull, WnError, rethrowIfBug, type ExitCode } from '../../core/errors.js';
import { shell, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { relativeWithSlashes } from '../../node/disk/nativePaths.js';
import type { SkippedPath } from '../../tree/paths/names.js';
import { variablesOfClaim } from '../claims/token.js';
import type { ConsensusClient } from '../group/client.js';
import { wasClaimEndedByThisDevice } from '../group/events.js';
import { entryOfToken } from '../group/requests/claimsHere.js';
import { commitUnlessBranchSwitched } from '../remotes/gitBranch.js';
import { notice, type Context } from '../workspace/context.js';
import { interruptedError, toWnError } from '../workspace/failure.js';
import { ResultWithExitCode } from '../workspace/outcome.js';
import { releasingOnFailure, renewClaim, type ClaimResult } from '../claims/claims.js';
import type { Repository } from '../workspace/repository.js';
import { GuardedCommand } from '../workspace/guardedCommand.js';
import {
  hasWorkToHandIn,
  pushAndReleaseClaim,
  uncommittedWork,
  uncommittedWorkText,
} from '../claims/handIn.js';
import { checkHoldersFiles } from '../claims/holdersFiles.js';
import { CommandStop } from '../claims/commandStop.js';
import {
  killAfterMsOf,
  LeaseKeeper,
  type ClaimWithLease,
  type KeptClaim,
} from '../claims/keeper.js';
import { committerOf, type CommitLevelFlags } from './commitLevel.js';
import { listOpenCommits } from './openCommits.js';
import { isPrivateNode } from '../../tree/text/renderFile.js';

/**
 * Returns the command's own exit code. However the command ends, its commits are sent before the
 * claim is released. With a `message`, its changes are committed first. Throws `fenced` if the claim
 * was lost. If the command succeeded, throws `no_quorum` if its commits couldn't be sent, and
 * `partly` if some of its changes couldn't be committed. `isCommit` says that the command is `wn commit`.
 */
export async function runUnderClaim(
  group: ConsensusClient,
  held: ClaimWithLease,
  command: readonly string[],
  { message, isCommit }: { readonly message: string | null; readonly isCommit: boolean },
): Promise<ResultWithExitCode<ClaimResult>> {
  const { context, repository } = group;
  const { replica } = repository;
  const { path, token } = held.claimed;
  const uncommitted = await fingerprintsOfUncommitted(repository);
  const resumed = new Set(isCommit ? await filesOfRepeatedCommit(repository) : []);
  const inTheWay = [...uncommitted.keys()].filter((each) => !resumed.has(each));
  await releasingOnFailure(group, held.claimed, held.timeoutMs, (node) =>
    checkHoldersFiles(group, node, inTheWay),
  );
  const ending = new ClaimEnding(group, held, uncommitted);
  const entry = entryOfToken(replica, token);
  const kept: KeptClaim = {
    async renew(timeoutMs) {
      const sinceMs = context.clock.monotonicMs();
      await renewClaim(group, token, { leaseMs: held.leaseMs, timeoutMs });
      return sinceMs;
    },
    giveUp: (waitMs) => ending.commitAndRelease(message, waitMs),
    wasEndedHere: async () => entry !== null && (await wasClaimEndedByThisDevice(replica, entry)),
  };
  const task = relativeWithSlashes(context.cwd, join(repository.location.root, path));
  const { exit, releaseFault } = await runWhileKept(context, kept, held, {
    command,
    variables: { ...variablesOfClaim(replica.ws, token), WN_TASK: task },
    afterRelease: () => ending.warnOfUncommitted(),
  });
  if (exit === 0) ending.checkHandedIn(releaseFault);
  return commandEnding(held, command, exit);
}

/**
 * `wn status` names `wn claim PATH -- wn commit …` for a commit whose claim has ended. Those edits are
 * finished work, and that command computes nothing from them. So they may have merged with a holder's.
 */
async function filesOfRepeatedCommit(repository: Repository): Promise<readonly string[]> {
  const open = await listOpenCommits(repository);
  return open.flatMap(({ pending, files }) => (pending.token === undefined ? [] : files));
}

interface CommandUnderClaim {
  readonly command: readonly string[];
  readonly variables: Readonly<Record<string, string>>;
  readonly afterRelease?: () => Promise<void>;
}

/** Runs a command while a keeper renews the claim, then releases it. Throws `fenced` or `interrupted`. */
export async function runWhileKept(
  context: Context,
  kept: KeptClaim,
  held: ClaimWithLease,
  { command, variables, afterRelease }: CommandUnderClaim,
): Promise<{ readonly exit: ExitCode; readonly releaseFault: WnError | null }> {
  const { signal } = context.interruption;
  const giveTerminalBack = await context.terminal?.lend('claimed command');
  const keeper = new LeaseKeeper(context, kept, held, (inMs) => running.stop('SIGTERM', inMs));
  if (signal.aborted || keeper.isLate) {
    giveTerminalBack?.();
    await keeper.end();
    throw signal.aborted ? interruptedError() : tooLateToRun(held);
  }
  const running = new GuardedCommand(context, command, variables, { getsSignalsOfWn: true });
  const stop = new CommandStop(context, running, killAfterMsOf(held));
  try {
    const exit = await running.ended().finally(() => {
      giveTerminalBack?.();
      stop.commandEnded();
      return keeper.end(stop.isRequested).finally(afterRelease);
    });
    if (stop.isRequested) throw interruptedError();
    return { exit, releaseFault: keeper.releaseFault };
  } finally {
    stop.close();
  }
}

export function commandEnding(
  { claimed }: ClaimWithLease,
  command: readonly string[],
  exit: ExitCode,
): ResultWithExitCode<ClaimResult> {
  return new ResultWithExitCode(claimed, exit, `${command[0]} ended with ${exit}`, 'failed');
}

/** What happens to the command's work once the command has ended. */
class ClaimEnding {
  private refused: readonly SkippedPath[] = [];
  private commitFault: WnError | null = null;

  constructor(
    private readonly group: ConsensusClient,
    private readonly held: ClaimWithLease,
    /** The fingerprints of the paths that were uncommitted before the command. */
    private readonly before: ReadonlyMap<string, string>,
  ) {}

  /** If the commit fails, the claim stays: the next holder would begin with the old files. */
  async commitAndRelease(message: string | null, timeout: number): Promise<void> {
    const { token } = this.held.claimed;
    try {
      if (message !== null) await this.commit(message, { token, timeout });
    } catch (error) {
      throw (this.commitFault = toWnError(error));
    }
    await pushAndReleaseClaim(this.group, token, timeout);
  }

  /** Leaves the user's earlier edits of other files alone. */
  private async commit(message: string, claim: CommitLevelFlags): Promise<void> {
    const { context, repository } = this.group;
    const changed = (await uncommittedPaths(repository)).filter(this.hasChanged);
    if (changed.length === 0) return;
    const committer = committerOf(context, repository, claim);
    // The release hands the commit in.
    context.shared.handIn = undefined;
    const under = this.before.size > 0 && { under: changed };
    // Nobody renews the lease any more, so a question about a secret could cost the claim.
    const allowedSecrets = this.claimedPrivateFile();
    const options = { message, ...under, unattended: !context.interactive, allowedSecrets };
    this.refused = (await commitUnlessBranchSwitched(repository, options, committer)).refused;
  }

  /** Such a file is there to hold secrets, as Terraform's state is, and the next holder needs it. */
  private claimedPrivateFile(): ReadonlySet<string> {
    const { view } = this.group.repository.replica;
    const entry = view.entry(this.held.claimed.path);
    return new Set(entry !== null && isPrivateNode(view, entry.node) ? [entry.path] : []);
  }

  /** Whether the command has changed an uncommitted path. */
  private readonly hasChanged = (path: string): boolean =>
    this.before.get(path) !== fingerprint(this.group.repository, path);

  async warnOfUncommitted(): Promise<void> {
    const { context, repository } = this.group;
    repository.replica.catchUp();
    for (const { path, why } of this.refused) await notice(context, say`left out ${path}: ${why}`);
    const left = await uncommittedWork(repository, this.held.claimed.path, this.hasChanged);
    // The error of a failed commit has the next step.
    if (left.length > 0 && this.commitFault === null)
      await notice(context, uncommittedWorkText(left));
  }

  checkHandedIn(releaseFault: WnError | null): void {
    const { commitFault } = this;
    const { token } = this.held.claimed;
    const [refused] = this.refused;
    if (commitFault !== null) {
      const isHeld = commitFault.code !== 'fenced';
      const next = isHeld
        ? say`while the claim lasts: ${shell`${wn('commit', { token })} && ${wn('release', { token })}`}; later, see how to commit them: `
        : 'to see how to commit them: ';
      const message = `the command succeeded, but its changes aren’t committed: ${commitFault.message}`;
      throw new WnError(commitFault.code, message, {
        hint: say`they are in your files; ${next}${wn('status')}`,
        cause: commitFault,
      });
    }
    if (releaseFault !== null && hasWorkToHandIn(this.group.repository.replica)) {
      const code = releaseFault.code === 'fenced' ? 'fenced' : 'no_quorum';
      throw new WnError(
        code,
        `the command succeeded, but the next holder may not get its commits`,
        {
          hint: say`they are safe here; to send them while the claim lasts: ${wn('release', { token })}; later: ${wn('sync')}`,
          cause: releaseFault,
        },
      );
    }
    if (refused === undefined) return;
    throw new WnError(
      'partly',
      `the command succeeded, but the next holder won’t see ${refused.path}`,
      {
        hint: say`don’t repeat the command; ${wn('status')} says how to commit what was left out; then run: ${wn('sync')}`,
        details: { refused: this.refused },
      },
    );
  }
}

function tooLateToRun({ claimed }: ClaimWithLease): WnError {
  return new WnError(
    'fenced',
    `the claim on ${claimed.path} took so long that little of its time is left`,
    {
      hint: 'the command wasn’t run, and the claim is released; claim for longer: --for 1m',
    },
  );
}

async function fingerprintsOfUncommitted(repository: Repository): Promise<Map<string, string>> {
  const found = await uncommittedPaths(repository).catch(rethrowIfBug);
  const paths = found instanceof WnError ? [] : found;
  return new Map(paths.map((path) => [path, fingerprint(repository, path)]));
}

async function uncommittedPaths({ work }: Repository): Promise<readonly string[]> {
  const { changes, refused } = await work.status();
  return [
    ...changes.flatMap(({ path, from }) => (from === undefined ? [path] : [from, path])),
    ...refused.map(({ path }) => path),
  ];
}

/** A text that differs after any further change of the path. */
function fingerprint({ work }: Repository, path: string): string {
  const stat = orNull(() => work.dir.stat(path));
  if (stat === null) return 'nothing';
  if (stat.kind === 'folder') return `folder ${stat.isPrivate}`;
  return [stat.ino, stat.size, stat.mtimeMs, stat.ctimeMs].join();
}
