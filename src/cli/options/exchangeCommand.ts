/** The arguments and flags of push, pull and sync. `synchronise` does the work. */
import type { InferredFlags } from '@oclif/core/interfaces';
import type { SyncMode } from '../../sync/session/frames.js';
import { Args, Flags, WnCommand, type Outcome, type TextOutput } from '../command.js';
import type { CommandContext } from '../context.js';
import { tokenFlag } from './groupFlags.js';
import { synchronise } from '../../app/sync/synchronise.js';
import type { SyncResult, SynchroniseOptions } from '../../app/sync/types.js';
import { renderSync } from '../render/sync.js';
import { GAPS_SHAPE } from '../../app/remotes/gaps.js';
import { REFUSED_COMMITS_SHAPE } from '../../app/results/refusedCommits.js';

export const exchangeArgs = {
  remote: Args.string({ multiple: true, description: 'Names of remotes. Default: all.' }),
};
export const exchangeFlags = {
  message: Flags.string({
    char: 'm',
    helpValue: 'TEXT',
    description: 'Commit your changes first, with this message.',
  }),
  commit: Flags.boolean({ description: 'Commit your changes first.' }),
  token: tokenFlag,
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
};

export function syncOptionsFromFlags(
  { stdout, json, quiet }: CommandContext,
  mode: SyncMode,
  remotes: readonly string[] | undefined,
  {
    message,
    commit,
    token,
    all,
    lan,
    retry,
    tolerate,
    ...flags
  }: InferredFlags<typeof exchangeFlags>,
): SynchroniseOptions {
  const named = remotes ?? [];
  return {
    mode,
    remotes: all || (named.length === 0 && !lan) ? null : named,
    lan,
    commit: commit || message !== undefined ? { message: message ?? null, token } : null,
    failOnConflict: flags['fail-on-conflict'],
    namesFiles: stdout.isTty && !json && !quiet,
    retryMs: retry,
    tolerateMs: tolerate,
  };
}

export const EXCHANGE_SHAPE =
  'applied, conflicts, refused, unwritten: [{path, why}], unsynced?, keptBack?: [{path, why}], madePrivate?: [{path, hint}], ' +
  'crossings?: [{path, to, here, elsewhere, denied?}], blocked?: [{path, hint, ignored?}], takenOut?: {paths, by}, overridden?: [{path, kind, wanted, by, byName, hint}]';

export abstract class ExchangeCommand extends WnCommand<
  { args: typeof exchangeArgs; flags: typeof exchangeFlags },
  SyncResult
> {
  static override readonly args = exchangeArgs;
  static override readonly flags = exchangeFlags;
  static override readonly reports = true;
  static override readonly result = `{remotes: [{name, ok, sent, received, bytes, ms, error?, toleratedMs?, coveredBy?, through?}], ${EXCHANGE_SHAPE}, ${REFUSED_COMMITS_SHAPE}, ${GAPS_SHAPE}}`;

  protected abstract readonly mode: SyncMode;

  protected async execute(): Promise<Outcome<SyncResult>> {
    const { context, mode, args, flags } = this;
    return synchronise(context, syncOptionsFromFlags(context, mode, args.remote, flags));
  }

  protected render(result: SyncResult, out: TextOutput): void {
    renderSync(result, out);
  }
}
