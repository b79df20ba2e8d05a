/** Runs the command of `wn claim -- COMMAND`, and hands its work in. A `LeaseKeeper` keeps the claim. */
import { join } from 'node:path';
import { WnError, rethrowIfBug, type ExitCode } from '../../core/errors.js';
import { shell, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { relativeWithSlashes } from '../../node/disk/nativePaths.js';
import { firstFew } from '../../core/text/firstFew.js';
import { variablesOfClaim } from '../claims/token.js';
import type { ConsensusClient } from '../group/client.js';
import { wasClaimEndedByThisDevice } from '../group/events.js';
import { entryOfToken, nodeOfToken } from '../group/requests/claimsHere.js';
import { commitUnlessBranchSwitched } from '../remotes/gitBranch.js';
import { notice, warnEvenIfQuiet, type Context } from '../workspace/context.js';
import { interruptedError, toWnError } from '../workspace/failure.js';
import { ResultWithExitCode } from '../workspace/outcome.js';
import {
  changedPathsOf,
  ClaimedChanges,
  fingerprint,
  handInHint,
  type UncommittedFile,
} from '../claims/claimedChanges.js';
import {
  releasingOnFailure,
  renewClaim,
  requireClaimedNode,
  type ClaimResult,
} from '../claims/claims.js';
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
import { type HeldPath, isKeptOutByRule } from '../../tree/paths/holds.js';

const PATHS_IN_HINT_MAX = 10;

/**
 * Returns the command's own exit code. However the command ends, its commits are sent before the
 * claim is released. With a `message`, its changes are committed first. Throws `fenced` if the claim
 * was lost. If the command succeeded, throws `no_quorum` if its commits couldn't be sent, and
 * `partly` if its change of the claimed path isn't committed, or the commit has left something out.
 * `isCommit` says that the command is `wn commit`.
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
  const node = await requireClaimedNode(group, token, held.timeoutMs);
  const claimedChanges = new ClaimedChanges(repository, node, path);
  await claimedChanges.noteEarlierEdits();
  const ending = new ClaimEnding(group, held, uncommitted, claimedChanges);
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
    afterRelease: (hasSucceeded) => ending.warnOfUncommitted(hasSucceeded),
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
  readonly afterRelease?: (hasSucceeded: boolean) => Promise<void>;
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
    let exit: ExitCode | undefined;
    try {
      exit = await running.ended();
    } finally {
      giveTerminalBack?.();
      stop.commandEnded();
      const hasSucceeded = exit === 0 && !stop.isRequested;
      await keeper.end(stop.isRequested).finally(() => afterRelease?.(hasSucceeded));
    }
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
  private refused: readonly HeldPath[] = [];
  private commitFault: WnError | null = null;
  /** The command's uncommitted changes at or below the claimed path. Null until they are known. */
  private left: readonly UncommittedFile[] | null = null;
  private leftFault: WnError | null = null;

  constructor(
    private readonly group: ConsensusClient,
    private readonly held: ClaimWithLease,
    /** The fingerprints of the paths that were uncommitted before the command. */
    private readonly before: ReadonlyMap<string, string>,
    private readonly claimedChanges: ClaimedChanges,
  ) {}

  /**
   * The claim stays if the commit fails, or a change of the claimed path is uncommitted: the next
   * holder would begin with the old files.
   */
  async commitAndRelease(message: string | null, timeout: number): Promise<void> {
    const { token } = this.held.claimed;
    const { leaseMs } = this.held;
    try {
      if (message !== null) await this.commit(message, { token, timeout });
    } catch (error) {
      throw (this.commitFault = toWnError(error));
    }
    this.left = await this.claimedChanges.leftByCommand();
    if (this.left.length === 0) return void (await pushAndReleaseClaim(this.group, token, timeout));
    // The renewal hands in what is committed, and gives the user a whole lease for the rest.
    await renewClaim(this.group, token, { leaseMs, timeoutMs: timeout, handsIn: true });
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
    const { refused } = await commitUnlessBranchSwitched(repository, options, committer);
    this.refused = refused.filter((held) => !isKeptOutByRule(held));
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

  async warnOfUncommitted(hasSucceeded: boolean): Promise<void> {
    const { context, repository } = this.group;
    const { path: claimed, token } = this.held.claimed;
    repository.replica.catchUp();
    for (const { path, why } of this.refused) await notice(context, say`left out ${path}: ${why}`);
    // The error of a failed commit has the next step.
    if (this.commitFault !== null) return;
    const isClaimed = nodeOfToken(repository.replica, token) !== null;
    // `commitAndRelease` doesn't run if the claim has ended before the command.
    const left = this.left ?? (isClaimed ? [] : await this.claimedChanges.leftByCommand());
    const all = await uncommittedWork(repository, claimed, this.hasChanged);
    const behind = left.length === 0 ? all : all.filter((path) => !this.hasChanged(path));
    if (behind.length > 0) await notice(context, uncommittedWorkText(behind));
    if (left.length === 0) return;
    const uncommitted = left.map(({ path }) => path);
    const own = new Set([...uncommitted, ...all.filter(this.hasChanged)]);
    const hint = handInHint(
      left,
      isClaimed ? token : null,
      own.size > PATHS_IN_HINT_MAX && this.before.size === 0 ? [] : [...own],
    );
    const outcome = isClaimed ? 'you keep the claim' : 'the next holder won’t see them';
    const message = `the command’s changes to ${firstFew(uncommitted)} aren’t committed, so ${outcome}`;
    // A command that has failed or was stopped keeps its own exit code.
    if (!hasSucceeded) return warnEvenIfQuiet(context, say`wn: ${message}; ${hint}`);
    this.leftFault = new WnError('partly', message, {
      hint: say`don’t repeat the command; ${hint}`,
      details: { token, uncommitted, refused: this.refused },
    });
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
    if (this.leftFault !== null) throw this.leftFault;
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
  return changedPathsOf(await work.status());
}
