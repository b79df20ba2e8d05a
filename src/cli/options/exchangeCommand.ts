/** The arguments and flags of push, pull and sync. `synchronise` does the work. */
import { ADOPTED_FILES_SHAPE } from '../../app/results/adoptedFiles.js';
import { wn } from '../../core/hints/commandLine.js';
import type { SyncMode } from '../../sync/session/frames.js';
import { Args, Flags, WnCommand, type Outcome, type TextOutput } from '../command.js';
import type { CommandContext } from '../context.js';
import { tokenFlag } from './groupFlags.js';
import { FORCE_NOTICE, gitFlagsOfBoth, requireFastForward } from './gitExchangeHabits.js';
import { withOnlyRemoteNames } from './remoteWords.js';
import { dryRun, type DryRunResult } from '../../app/history/dryRun.js';
import { noticesShape } from '../../app/findings/noticeTable.js';
import { runExchange } from '../runExchange.js';
import { renderDryRun } from '../render/dryRun.js';
import type { SyncResult, SynchroniseOptions } from '../../app/sync/types.js';
import { renderSyncResult } from '../render/syncScreen.js';
import { GAPS_SHAPE } from '../../app/remotes/gaps.js';
import { REFUSED_COMMITS_SHAPE } from '../../app/results/refusedCommits.js';
import { commandName } from '../../core/hints/commandName.js';

export const exchangeArgs = {
  remote: Args.string({ multiple: true, description: 'Names of remotes. Default: all.' }),
};
export const exchangeFlags = {
  message: Flags.message({ description: 'Commit your changes first, with this message.' }),
  commit: Flags.boolean({ description: 'Commit your changes first.' }),
  'allow-mass-change': Flags.boolean({
    description:
      'With -m or --commit, also commit changes to most files, as wn commit does with this flag.',
  }),
  token: tokenFlag,
  'dry-run': Flags.boolean({
    char: 'n',
    description: 'Only list what would go and come, by author and file. Change nothing.',
  }),
  patch: Flags.boolean({
    char: 'p',
    aliases: ['diff'],
    dependsOn: ['dry-run'],
    description: 'With --dry-run, show the changed lines and fields.',
  }),
  all: Flags.boolean({ description: 'Use all remotes. Only needed with --lan.' }),
  lan: Flags.boolean({
    description:
      'Find members in the local network that run wn serve --lan, for up to 5 s. Without names or ' +
      '--all, sync only with them.',
  }),
  retry: Flags.duration({
    default: 0,
    description: 'If a remote is busy or out of reach, try again for this long.',
  }),
  tolerate: Flags.duration({
    default: 0,
    description:
      'Ignore a busy or unreachable remote if the last sync with it was this recent, and missing commits for as long.',
  }),
  'fail-on-conflict': Flags.boolean({
    description: 'Exit with 4 if there are open conflicts afterwards.',
  }),
  'fail-on-undelivered': Flags.boolean({
    description:
      'Exit with 4 if a remote or a server has refused to publish a release, its hook has failed, or it couldn’t write a file.',
  }),
  ...gitFlagsOfBoth,
};

const DRY_RUN_SHAPE = `with --dry-run {dryRun, remotes: [{name, ok, error?}], incoming and outgoing: [{device, deviceName, member?, files: [{path, change, from?, added, removed, fields, binary?, attributes?}], diffs?: as files in ${commandName('diff')}}], historyOnly: [{path, deleted, diffs?}], uncommitted, commits, combined, conflicted, release?: {tag, state, build, files: [{path, change}], blockedBy}, repaired?: [path]}`;

export type ExchangeReport = SyncResult | DryRunResult;

/** `More` is what a subclass prints besides. */
export abstract class ExchangeCommand<More = never> extends WnCommand<
  { args: typeof exchangeArgs; flags: typeof exchangeFlags },
  ExchangeReport | More
> {
  static override readonly purpose = 'sync';
  static override readonly idempotent = true;
  static override readonly args = exchangeArgs;
  static override readonly flags = exchangeFlags;
  static override readonly reports = true;
  static override readonly unlocksKeyFirst = true;
  static override readonly result: string = `{remotes: [{name, ok, sent, received, bytes, ms, error?, toleratedMs?, coveredBy?, through?, mailbox?, files?: {unwritten: [{path, reason, why, repair?}], total, failure}}], applied, conflicts, merged, waiting, incomplete?, note?, folder?: ${ADOPTED_FILES_SHAPE}, combined?, crossings?: [{path, to, here, elsewhere, denied?}], blocked?: [{path, hint, ignored?, strong?}], ${noticesShape('exchange', 'refused', 'unwritten')}, ${REFUSED_COMMITS_SHAPE}, ${GAPS_SHAPE}}; ${DRY_RUN_SHAPE}`;

  protected abstract readonly mode: Exclude<SyncMode, 'follow'>;

  protected async execute(): Promise<Outcome<ExchangeReport | More> | void> {
    const { context, flags } = this;
    if (this.has('v')) this.context = { ...context, verbose: true };
    const options = await withOnlyRemoteNames(context, this.typedOptions());
    if (this.has('force')) await this.notice(FORCE_NOTICE);
    if (this.has('ff-only')) await requireFastForward(context, options);
    if (!flags['dry-run']) return this.exchange(options);
    // The list is data that the user asked for.
    this.context = { ...this.context, quiet: false };
    return dryRun(context, options, flags.patch ? diffForm(context) : undefined);
  }

  private typedOptions(): SynchroniseOptions {
    const { context, mode, flags } = this;
    const { message = null, token, all, lan, 'allow-mass-change': allowsMassChange } = flags;
    const named = this.args.remote ?? [];
    return {
      mode,
      remotes: all || (named.length === 0 && !lan) ? null : named,
      lan,
      commit: flags.commit || message !== null ? { message, token, allowsMassChange } : null,
      failOnConflict: flags['fail-on-conflict'],
      failOnUndelivered: flags['fail-on-undelivered'],
      reportsConflicts: true,
      namesFiles: context.stdout.isTty && !context.json && !context.quiet,
      retryMs: flags.retry,
      tolerateMs: flags.tolerate,
    };
  }

  protected exchange(options: SynchroniseOptions): Promise<Outcome<SyncResult> | void> {
    return runExchange(this.context, options);
  }

  /** For flags that not all subclasses have. */
  protected has(flag: string): boolean {
    return (this.flags as Record<string, unknown>)[flag] === true;
  }

  protected render(result: ExchangeReport, out: TextOutput): void {
    if (!('dryRun' in result)) return renderSyncResult(result, out);
    const flags = { lan: this.has('lan'), all: this.has('all'), 'dry-run': true, p: true };
    renderDryRun(result, wn(this.mode, this.args.remote ?? [], flags), out);
  }
}

/** A patch needs both versions of a file, which JSON leaves out. */
function diffForm({ json, inBatch }: CommandContext): 'json' | 'text' {
  return json || inBatch ? 'json' : 'text';
}
