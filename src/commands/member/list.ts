/** Lists the members and the open votes. */
import { listMembers, type MemberList as Members } from '../../app/members/list.js';
import { Args, Flags, WnCommand, type TextOutput } from '../../cli/command.js';
import { MEMBER_SHAPE, VOTE_SHAPE } from '../../cli/options/memberFlags.js';
import {
  renderMemberTable,
  renderOpenVote,
  renderOtherRights,
  renderUnusualRights,
} from '../../cli/render/members.js';
import { pageFlags, pageOptions, SCREEN_LIMIT } from '../../cli/render/pages.js';
import { anchorNamesOf } from '../../app/rights/anchorNames.js';
import type { RemoteNames } from '../../app/remotes/remoteNames.js';
import { ownMember } from '../../app/members/names.js';
import { wn } from '../../core/hints/commandLine.js';

const OTHER_RIGHTS_ON_SCREEN = 10;

export default class MemberList extends WnCommand<typeof MemberList, Members> {
  static override readonly summary = 'List the members and the open votes';
  static override readonly purpose = 'people';
  static override readonly description =
    'Shows owners first, then admins, writers, readers, CI systems and anchors. A star marks you. ' +
    'Below them are all other rights: agents, browsers, tickets and grants. Each ends with the ' +
    'right of its member. wn says where it can’t know whose device one is.\n\n' +
    'Each open vote comes with the command that agrees to it.\n\n' +
    'This works offline, and shows what this copy knew at its last sync.';
  static override readonly args = {
    text: Args.string({
      description:
        'Only members with this text in their or a device’s name, or of this role or kind.',
    }),
  };
  static override readonly flags = {
    removed: Flags.boolean({ description: 'Also list former members.' }),
    ...pageFlags(SCREEN_LIMIT),
  };
  static override readonly examples = [
    'wn member list',
    'wn member list ben',
    'wn member list admin',
  ];
  static override readonly result = `{items: [${MEMBER_SHAPE}], total, next, votes: [${VOTE_SHAPE}], otherDevices, otherRights: [{member, heldBy, … as in wn cap list}], recoveryKey: {madeBy}}`;

  #anchorNames: RemoteNames = new Map();
  #isOwner = false;

  protected async execute(): Promise<Members> {
    const { replica } = await this.repository();
    this.#anchorNames = anchorNamesOf(replica);
    this.#isOwner = ownMember(replica)?.terms.role === 'owner';
    const page = pageOptions(this.flags, this.context, SCREEN_LIMIT);
    return listMembers(replica, { ...page, text: this.args.text, withRemoved: this.flags.removed });
  }

  protected render(list: Members, out: TextOutput): void {
    const { items, total, next, votes, otherRights, recoveryKey } = list;
    renderMemberTable(items, out, true, otherRights, this.#anchorNames);
    if (total === 0) out.prose('no member matches');
    if (next !== null)
      out.prose`${items.length} of ${total}; to search: ${wn('member list', ['TEXT'])}; for all, add --limit 0`;
    const isCut = out.style.isPlain && this.flags.limit !== 0;
    renderOtherRights(otherRights, out, isCut ? OTHER_RIGHTS_ON_SCREEN : Infinity, this.#isOwner);
    if (out.style.isPlain && recoveryKey !== null && this.args.text === undefined)
      out.prose`The recovery key, which ${recoveryKey.madeBy ?? 'an owner'} has made, may do everything.`;
    if (out.style.isPlain) renderUnusualRights(items, out);
    for (const vote of votes) renderOpenVote(vote, out);
  }
}
