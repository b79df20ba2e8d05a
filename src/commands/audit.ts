/** Lists grants, revocations and void commits, or who could write a path. */
import { Args, Flags, WnCommand, type TextOutput } from '../cli/command.js';
import { withSshKeyAsId } from '../app/workspace/deviceArgument.js';
import type { Style, StyledText } from '../cli/output.js';
import { listAuditEvents, type AuditItem } from '../app/rights/audit.js';
import { rightText } from '../app/results/capabilities.js';
import { holderText } from '../app/rights/holders.js';
import { RECOVERY_KEY_NAME } from '../app/results/memberNames.js';
import { authorText } from '../app/results/authorship.js';
import { countWithNoun } from '../app/results/counted.js';
import { type Page } from '../app/results/paging.js';
import { LIST_LIMIT, pageFlags, pageOptions, renderNextPageHint } from '../cli/render/pages.js';
import { devicesOfAuthor } from '../app/results/authorNames.js';
import { listPathWriters, type PathWriter, type PathWriters } from '../app/rights/pathWriters.js';
import { auditPeriod } from '../cli/options/auditPeriod.js';
import { commitCells } from '../cli/render/logLine.js';

type AuditResult = Page<AuditItem> | PathWriters;

/** With its heading and notes, a page of writers fits a screen of 24 lines. */
const WRITERS_LIMIT = 15;

export default class Audit extends WnCommand<typeof Audit, AuditResult> {
  static override readonly summary = 'Show granted rights, voided work, and who could write a path';
  static override readonly purpose = 'people';
  static override readonly description =
    'Lists every right and ticket with the device that granted or ended it, newest first. It also ' +
    'lists each decision about members, such as a promotion, a vote or a use of the recovery key, and ' +
    'the commits that don’t count, with the reason.\n\n' +
    'A dead commit is void, because its author lacked the right. A held commit waits for ' +
    'something that is missing here, such as a newer version of wn.\n\n' +
    'With a path, wn lists who could write it: now, on the day of --at, or between --since and ' +
    '--until. The path may have moved or gone since. Those who did write come first, then open ' +
    'tickets and the recovery key, then rights with a limit. A right covers what was created in its ' +
    'folder, even after a move.';
  static override readonly args = {
    path: Args.string({ description: 'List who could write this file or folder.' }),
  };
  static override readonly flags = {
    at: Flags.revision({
      exclusive: ['since', 'until'],
      description: 'Only this moment, or this whole day, such as 2026-11-20 or tuesday.',
    }),
    since: Flags.revision({ description: 'From this moment on.' }),
    until: Flags.revision({ description: 'Up to this moment.' }),
    author: Flags.string({
      helpValue: 'NAME',
      description: 'Only this author, named as in wn log.',
    }),
    ...pageFlags(`${LIST_LIMIT}, with a path ${WRITERS_LIMIT}`),
  };
  static override readonly examples = [
    'wn audit --limit 10',
    'wn audit --json',
    'wn audit budget.md --at 2026-11-20',
  ];
  static override readonly result =
    '{items: [{what: given or ended, commit, time, by, byName, byMember?, msg, right: {cap, device, deviceName, act, path, expires, …}} or {what: dead or held, commit, time, by, byName, msg, why, ops} or {what: decided, commit, time, by, byName, byMember?, msg, decision: as in wn log}], total, next}; with a path: {path, since, until, found, otherPath?, devices, tickets, items: [{right, memberName, may, onlyIn?, from?, until?, ended?, voidAfter?, commits}], total, next}';
  static override readonly paged = true;

  protected async execute(): Promise<AuditResult> {
    const { at, since, until } = this.flags;
    const author = this.flags.author && withSshKeyAsId(this.context, this.flags.author);
    const { path } = this.args;
    const repository = await this.repository();
    const { replica } = repository;
    const holders = author === undefined ? null : devicesOfAuthor(replica, author, 'all');
    if (path === undefined) {
      const hasPeriod = (at ?? since ?? until) !== undefined;
      const asked = hasPeriod ? await auditPeriod(this.context, replica, this.flags) : undefined;
      // A decision may be dated a little ahead of this machine's clock.
      const period = asked && (at ?? until) === undefined ? { ...asked, toMs: Infinity } : asked;
      const options = { ...pageOptions(this.flags, this.context), period };
      return listAuditEvents(replica, options, holders);
    }
    await repository.flush();
    return listPathWriters(replica, {
      ...(await auditPeriod(this.context, replica, this.flags)),
      path: repository.path(path),
      holders,
      ...pageOptions(this.flags, this.context, WRITERS_LIMIT),
    });
  }

  protected render(page: AuditResult, out: TextOutput): void {
    if ('path' in page) return renderPathWriters(page, out);
    const { style } = out;
    out.table(
      page.items.map((item) => [
        ...commitCells(item, authorOf(item), style),
        whatText(item, style),
      ]),
    );
    renderNextPageHint(page, out);
  }
}

function authorOf({ what, by, byName, byMember }: AuditItem): string {
  // Only the giver of a right has a name that no device can take.
  if (what === 'given' && byName === RECOVERY_KEY_NAME) return byName;
  return authorText({ device: by, deviceName: byName, member: byMember });
}

function whatText(item: AuditItem, { red, time }: Style): string | StyledText {
  const message = item.msg?.split('\n', 1)[0];
  if (item.what === 'decided') return item.msg ?? '';
  if ('why' in item) {
    return red(`${item.what}: ${message ?? countWithNoun(item.ops, 'operation')}: ${item.why}`);
  }
  const { what, right } = item;
  if (what === 'ended') return `ended ${holderText(right)}: ${rightText(right, time)}`;
  if (right.by === null && right.device === item.by) return 'made the workspace';
  // A device without commits has no name yet, so this shows the one in the grant's message.
  const known = right.deviceName !== null || message === undefined ? '' : ` (${message})`;
  return `gave ${holderText(right)}${known}: ${rightText(right, time)}`;
}

/** The text of `wn audit PATH`. */
function renderPathWriters(result: PathWriters, out: TextOutput): void {
  const { style } = out;
  const { found, otherPath, devices, tickets, since, until } = result;
  const path = result.path === '' ? 'this workspace' : result.path;
  const when =
    since === until
      ? `at ${style.time(since)}`
      : `from ${style.time(since)} to ${style.time(until)}`;
  const byTicket = tickets === 0 ? '' : `, and whoever had ${countWithNoun(tickets, 'ticket')},`;
  const verb = found === 'nothing' ? 'create' : 'write';
  out.line`${countWithNoun(devices, 'device')}${byTicket} could ${verb} ${path} ${when}`;
  if (found === 'nothing') out.line`nothing was at that path then`;
  else if (otherPath !== undefined)
    out.line`${found === 'there' ? 'it has moved to' : 'then it was at'} ${otherPath}`;
  out.table(
    result.items.map((item) => [
      style.cyan(whoText(item)),
      item.commits === 0 ? '' : countWithNoun(item.commits, 'commit'),
      termsText(item, style),
    ]),
  );
  renderNextPageHint(result, out);
  if (result.next !== null) out.footnote('to find one device, add --author NAME');
  out.footnote(
    'This copy can’t know of rights and commits that haven’t reached it, or who had a key.',
  );
  out.footnote('Times are from the authors’ clocks.');
}

function whoText({ right, memberName }: PathWriter): string {
  const holder = holderText(right);
  return memberName === null || memberName === holder ? holder : `${memberName} (${holder})`;
}

function termsText(item: PathWriter, { time }: Style): string {
  const { may, right, onlyIn, from, until, ended, voidAfter } = item;
  return [
    may.join(', '),
    right.fields && `only the fields ${right.fields.join(', ')}`,
    onlyIn !== undefined && `only what was created in ${onlyIn}`,
    from && `from ${time(from)}`,
    until && `${ended} ${time(until)}`,
    voidAfter && `a revocation voids its commits after ${time(voidAfter)}`,
  ]
    .filter((part) => typeof part === 'string')
    .join('; ');
}
