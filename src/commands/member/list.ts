/** Lists the members and the open votes. */
import { listMembers, type MemberList as Members } from '../../app/members/list.js';
import { countWithNoun } from '../../app/results/counted.js';
import { Args, Flags, WnCommand, type TextOutput } from '../../cli/command.js';
import { MEMBER_SHAPE, VOTE_SHAPE } from '../../cli/options/memberFlags.js';
import { renderMemberTable, renderOpenVote } from '../../cli/render/members.js';
import { screenPage, screenPageFlags } from '../../cli/render/pages.js';

export default class MemberList extends WnCommand<typeof MemberList, Members> {
  static override readonly summary = 'List the members and the open votes';
  static override readonly purpose = 'people';
  static override readonly description =
    'Shows owners first, then admins, writers, readers, CI systems and anchors. A star marks you. ' +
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
    ...screenPageFlags,
  };
  static override readonly examples = [
    'wn member list',
    'wn member list ben',
    'wn member list admin',
  ];
  static override readonly result = `{items: [${MEMBER_SHAPE}], total, next, votes: [${VOTE_SHAPE}], otherDevices}`;

  protected async execute(): Promise<Members> {
    const { replica } = await this.repository();
    const page = screenPage(this.flags, this.context);
    return listMembers(replica, { ...page, text: this.args.text, withRemoved: this.flags.removed });
  }

  protected render({ items, total, next, votes, otherDevices }: Members, out: TextOutput): void {
    renderMemberTable(items, out, true);
    if (total === 0) out.prose('no member matches');
    if (next !== null)
      out.prose`${items.length} of ${total}; to search: wn member list TEXT; for all, add --limit 0`;
    if (otherDevices > 0)
      out.prose`${countWithNoun(otherDevices, 'device has a right, but belongs', 'devices have a right, but belong')} to no member: wn device list`;
    for (const vote of votes) renderOpenVote(vote, out);
  }
}
