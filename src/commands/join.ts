/** Joins a workspace with four words or a ticket. */
import { Args, Flags, WnCommand, WnError, type Outcome, type TextOutput } from '../cli/command.js';
import { ADOPTED_FILES_SHAPE } from '../app/results/adoptedFiles.js';
import { closeRepositorySession } from '../app/workspace/context.js';
import { countWithNoun } from '../app/results/counted.js';
import { joinWorkspace } from '../app/copies/adopt.js';
import { chooseMeetingWays } from '../app/pairing/chooseWays.js';
import { joinByWords, type PairedJoinResult } from '../app/pairing/join.js';
import { bringUp, upText, type UpResult } from '../app/up/start.js';
import { rethrowIfBug } from '../core/errors.js';
import { findRepository } from '../app/workspace/location.js';
import { elsewhere, wn } from '../core/hints/commandLine.js';
import { readJoinArgument } from '../cli/options/joinArgument.js';
import { meetingFlags } from '../cli/options/meetingFlags.js';
import type { PairingWords } from '../sync/pairing/words.js';
import type { JoinResult, MembershipRenewalResult, RightSummary } from '../app/copies/renewal.js';
import { termsText } from '../cli/render/members.js';
import { grantEndText } from '../app/results/grantEnd.js';
import { GAPS_SHAPE } from '../app/remotes/gaps.js';
import { REFUSED_COMMITS_SHAPE } from '../app/results/refusedCommits.js';
import type { GivenSettings } from '../app/copies/newCopySettings.js';
import { newCopyFlags, newCopySetup, serveCommandFlag } from '../cli/options/newCopy.js';
import { LITERAL_TICKET_WARNING } from '../app/rights/tickets.js';
import { renderJoinedScreen, renderRemarks, withFileCount } from '../cli/render/newCopyScreen.js';
import { roleInProse } from '../cli/render/memberWords.js';
import { say, type UserText } from '../core/phrase.js';
import { commandName } from '../core/hints/commandName.js';

/** `up` is present if the new copy syncs in the background. */
type JoinedByWords = PairedJoinResult & { readonly up?: UpResult };
type Joined = JoinResult | MembershipRenewalResult | JoinedByWords;

export default class Join extends WnCommand<typeof Join, Joined> {
  static override readonly summary = 'Join a workspace with an invitation, a ticket or four words';
  static override readonly purpose = 'people';
  static override readonly description =
    'With the four words that wn pair shows, wn finds that device, fetches the workspace from it ' +
    'and writes its files. At a terminal, wn then does what wn up does. Case doesn’t matter, and spaces may stand for the hyphens. Without an ' +
    'argument, wn asks for the words: other users of this machine can see arguments.\n\n' +
    'With a ticket from wn invite, wn fetches the workspace from the first of its addresses that ' +
    'answers. All of them become remotes, and so do the workspace’s anchors. ' +
    'The other members see this device in wn device list. They get ' +
    'none of your files before you commit and sync.\n\n' +
    'An invitation from wn member add or wn member invite works like a ticket, but only once, and ' +
    'only while the consensus group can decide.\n\n' +
    'The folder may have files already. wn merges a text if one version only has more lines. If ' +
    'two versions differ otherwise, yours stays beside the other one, as in “todo (lap).md”. If ' +
    'yours is ignored or looks like a secret, it goes into an ignored folder of that name.\n\n' +
    'Give the ticket as a file, or as - for standard input. The line itself works, too, but stays ' +
    'in your shell’s history.\n\n' +
    'If the copy isn’t whole, wn says what it lacks and exits with 3. Then, or if a join with a ' +
    'ticket was stopped, run it again: wn keeps what has arrived.\n\n' +
    'If this device already has a copy, joining again renews its membership or adds rights, and ' +
    'brings the files up to date. Your edits and unsent commits stay. If no address answers, the ' +
    'right is still renewed, and wn exits with 3.\n\n' +
    'After a new installation without the old key, name the old folder. This device takes that ' +
    'copy over, with its history, its unsent commits and your edits.';
  static override readonly args = {
    ticket: Args.string({
      description:
        'The four words or the ticket: a file, - for standard input, or the text itself.',
    }),
    dir: Args.string({
      description:
        'The folder, new or with files, or the copy to renew. Default: a new one with the workspace’s ' +
        'name.',
    }),
    // For four words with spaces, and a folder. The parser allows no list after optional arguments.
    third: Args.string({ hidden: true }),
    fourth: Args.string({ hidden: true }),
    fifth: Args.string({ hidden: true }),
  };
  static override readonly flags = {
    via: Flags.string({
      helpValue: 'ADDRESS',
      description: 'Fetch the workspace from here, not from the ticket’s addresses.',
    }),
    as: Flags.string({
      helpValue: 'NAME',
      description:
        'Join with a ticket as a runner of this name, such as a CI job. A runner sends nothing before ' +
        'its first commit, and wn device list shows one line for all runners of a ticket.',
    }),
    'serve-command': serveCommandFlag,
    fresh: Flags.boolean({
      description:
        'With a ticket: move this copy’s history to .wn-former, and fetch the workspace again. Your files ' +
        'and settings stay. If you name the folder, it may be of another workspace. If this copy is the only voter, run wn anchors recover afterwards.',
    }),
    ...newCopyFlags,
    ...meetingFlags,
  };
  static override readonly examples = [
    'wn join lap.invitation',
    'wn join lap.invitation ~/notes',
    'wn join lemon-river-guitar-sunset',
    'wn join lap.invitation --without videos',
    'wn join web1.invitation site --config receive.tag=live',
    'echo "$WN_TICKET" | wn join - state --as ci',
  ];
  static override readonly reports = true;
  static override readonly hasFinalResult = true;
  static override readonly result =
    `{workspace, path, commits, note?, renewed?, act?, below?, besides?, expires, member?: as in wn member list, files?, inviter?: {device, name}, way?, folder?: ${ADOPTED_FILES_SHAPE}, unwritten?: [{path, reason, why, repair?}], ` +
    `${REFUSED_COMMITS_SHAPE}, ${GAPS_SHAPE}}`;

  protected async execute(): Promise<Outcome<JoinResult>> {
    // An open batch could hold the workspace's lock.
    await closeRepositorySession(this.context);
    const { ticket, dir: second, third, fourth, fifth } = this.args;
    const words = [ticket, second, third, fourth, fifth].filter((word) => word !== undefined);
    const { settings, finish } = newCopySetup(this.context, this.flags);
    const given = await readJoinArgument(this.context, words);
    if ('words' in given) return finish(await this.pair(given.words, given.dir, settings));
    if (this.flags.relay !== undefined) {
      const message = `--relay is for the four words of ${commandName('pair')}, not for a ticket`;
      throw new WnError('usage', message, {
        safe: 'nothing was changed',
        hint: 'to fetch from another address than the ticket’s, give --via',
      });
    }
    const { text, literal } = given.ticket;
    if (literal) await this.notice(LITERAL_TICKET_WARNING);
    const { via, as: runnerName, fresh: isFresh, 'serve-command': serveCommand } = this.flags;
    const options = { dir: given.dir, serveCommand, via, runnerName, settings, isFresh };
    const joined = await joinWorkspace(this.context, text, options);
    return withFileCount(this.context, await finish(joined));
  }

  private async pair(
    words: PairingWords,
    dir: string | undefined,
    settings: GivenSettings,
  ): Promise<JoinedByWords> {
    const { context, flags } = this;
    const getInvitation = say`get an invitation on the other device: ${elsewhere(wn('member invite'))}`;
    if (flags.fresh) throw onlyForTicket('--fresh', getInvitation);
    if (flags.as !== undefined)
      throw onlyForTicket('--as', say`join without it, then run ${wn('device rename', ['NAME'])}`);
    const relays = [flags.relay, flags.via].filter((relay) => relay !== undefined);
    const ways = await chooseMeetingWays(context, null, { relays, lan: !flags['no-lan'] });
    const joined = await joinByWords(context, words, { dir, ways, settings });
    if (!context.interactive) return joined;
    // The copy is complete, so the command must not fail if only the service does.
    const up = await bringUp(context, findRepository(joined.path, {})).catch(rethrowIfBug);
    if (!(up instanceof WnError)) return { ...joined, up };
    await this.notice(`the new copy doesn’t sync in the background: ${up.message}`);
    return joined;
  }

  protected render(result: Joined, out: TextOutput): void {
    if (out.style.isPlain && !('renewed' in result) && !('inviter' in result))
      return renderJoinedScreen(result, out);
    const { path, commits, name, member } = result;
    if ('renewed' in result) {
      const what = result.renewed ? 'renewed' : 'the earlier right stays valid for';
      const unless = result.renewed ? '' : ' (unless somebody has ended it: that comes with it)';
      out.prose`${what} ${out.style.bold(name)}: it may ${rightText(result, out)}; go on with: ${wn('sync')}${unless}`;
      for (const right of result.besides) out.prose`as before it may ${rightText(right, out)}`;
    } else if ('inviter' in result) renderPaired(result, out);
    else out.line`joined ${out.style.bold(name)}: ${countWithNoun(commits, 'commit')}, in ${path}`;
    if (member !== undefined && out.style.isPlain)
      out.prose`This device belongs to ${out.style.bold(member.name)}, ${roleInProse(member, out.style)}.`;
    else if (member !== undefined)
      out.prose`this device belongs to ${out.style.bold(member.name)}: ${termsText(member, out.style.when)}`;
    const { expires = null } = result;
    if (expires !== null && member === undefined && !('renewed' in result))
      out.prose(grantEndText('this device’s right', { expires }, endTimeIn(out)));
    renderRemarks(result, out);
  }
}

function onlyForTicket(flag: string, hint: UserText): WnError {
  const message = `${flag} is for a ticket, not for the four words of ${commandName('pair')}`;
  return new WnError('usage', message, { safe: 'nothing was changed', hint });
}

function renderPaired({ name, inviter, files, path, up }: JoinedByWords, out: TextOutput): void {
  const count = countWithNoun(files, 'file');
  out.prose`joined ${out.style.bold(name)} from ${inviter.name}: ${count}, in ${out.style.folder(path)}`;
  if (up === undefined) out.prose`to keep it in sync: ${wn('up', { C: path })}`;
  else for (const line of [upText(up), ...up.notes]) out.prose`${line}`;
}

function endTimeIn({ style }: TextOutput): (isoTime: string) => string {
  return style.isPlain ? style.when : style.exactTime;
}

/**
 * Describes a right for the user. A right's folder limits only writing; members read everything.
 */
function rightText({ act, below, expires }: RightSummary, out: TextOutput): string {
  const end = expires && endTimeIn(out)(expires);
  const until = end === null ? '' : out.style.isPlain ? ` (ends ${end})` : ` until ${end}`;
  if (!below) return `${act}${until}`;
  if (act === 'read') return `read everything${until}`;
  const rest = act.replace(/^read,/, '');
  return `${rest === act ? '' : 'read everything and '}${rest} below ${below}${until}`;
}
