/** Sets, lists, shows, moves and deletes tags. */
import { Args, Flags, WnCommand, WnError, type TextOutput } from '../cli/command.js';
import type { Rollout } from '../app/delivery/rollout.js';
import {
  endingOfWait,
  refusalWarning,
  type ServerWait,
  type WaitResult,
} from '../app/delivery/verdict.js';
import { forgetServers, type ForgetResult } from '../app/history/forgetServers.js';
import type { MovedTag } from '../app/history/moveTag.js';
import { carryOutTagOrder, type TagOrder } from '../app/history/tagOrder.js';
import {
  checkTagName,
  commandForCommittedFiles,
  openConflictsHint,
  stateOfRevision,
  tagListing,
  type TagListing,
} from '../app/history/tagStates.js';
import { serversNow, waitInCopy } from '../app/history/waitForServers.js';
import { shortStateId } from '../core/text/tagName.js';
import { rivalsAdvice, type TagResult } from '../app/results/tag.js';
import { requireRightToTag } from '../app/runner/identity.js';
import { warnEvenIfQuiet } from '../app/workspace/context.js';
import { ResultWithExitCode, type Outcome } from '../app/workspace/outcome.js';
import {
  hasCode,
  withHint,
  adviceText,
  safeAndNext,
  hasReason,
  rethrowIfBug,
} from '../core/errors.js';
import { wn } from '../core/hints/commandLine.js';
import { say } from '../core/phrase.js';
import { strongCommitFlags } from '../cli/options/groupFlags.js';
import { revisionArgument } from '../cli/options/revisionArgument.js';
import { ticketFlags, withTicket } from '../cli/options/ticketFlags.js';
import { renderServers, renderTagDetails, renderTagMoves } from '../cli/render/tag.js';
import { shippedText } from '../app/history/unreleased.js';

type TagCommandResult = TagListing | ForgetResult | (MovedTag & Partial<Rollout>);

type Waiter = (wait: ServerWait) => Promise<WaitResult>;

const CHANGING = ['force', 'delete', 'message', 'expect'];

export default class Tag extends WnCommand<typeof Tag, TagCommandResult> {
  static override readonly summary = 'Name a state of the files, or list such names';
  static override readonly purpose = 'files';
  static override readonly description =
    'A tag is a signed name for exactly the files that this copy shows, merged work included. It ' +
    'syncs, means the same files on every copy, and works wherever a revision does. Without a ' +
    'name, wn lists the tags.\n\n' +
    'wn refuses to tag while there are uncommitted changes or open conflicts. If commits leave out ' +
    'files that aren’t ignored, it asks at a terminal, and refuses in a script. To tag the committed ' +
    'files as they are, give @ as the revision.\n\n' +
    'With --force, wn moves a tag. To roll back, name the state by its id, which --show lists. ' +
    'NAME@{1} is the tag’s previous place, so a second move to it takes the first one back.\n\n' +
    'If wn deploy has made the tag’s state, a move to a new state names the files that it ships, and a terminal asks.\n\n' +
    'Before a move to the place of a tag, wn pulls from the remotes, and names those that don’t answer.\n\n' +
    'If two devices move a tag at once, the later move wins, and wn status names the other. With ' +
    '--strong, the consensus group accepts only the first. All later moves of that tag then go ' +
    'through the group.\n\n' +
    'With --wait, wn sends the move, and waits until each server that follows the tag has written its ' +
    'files and run its hook. It exits with 0 then, and with 3 as soon as one has failed. It exits with ' +
    '4 if the time runs out, if no server follows the tag, or if no reports can come, as through a ' +
    'storage. It exits with 14 if the tag moves on. The tag stays moved in each case.\n\n' +
    'Servers deploy what a tag names, so changing one needs the right execute in the whole workspace.';
  static override readonly args = {
    name: Args.string({ description: 'The tag. With --list, a pattern in which * is any text.' }),
    rev: Args.string({ description: 'The revision to name. Default: your files as they are.' }),
  };
  static override readonly flags = {
    list: Flags.boolean({
      char: 'l',
      exclusive: ['show', ...CHANGING],
      description: 'List the tags. In a pipe, print only their names.',
    }),
    show: Flags.boolean({
      exclusive: CHANGING,
      description: 'Check the tag’s files, and list its moves and its servers.',
    }),
    force: Flags.boolean({ char: 'f', description: 'Move the tag if it exists.' }),
    delete: Flags.boolean({ char: 'd', description: 'Delete the tag on every copy.' }),
    message: Flags.message({ description: 'Say why.' }),
    // Git's ways to ask for what each tag of wn has.
    annotate: Flags.boolean({ char: 'a', hidden: true }),
    sign: Flags.boolean({ char: 's', hidden: true }),
    expect: Flags.revision({
      description: 'With --strong: move the tag only if it names the files of this revision.',
    }),
    wait: Flags.duration({
      exclusive: ['list', 'delete'],
      description:
        'After a move, or with --show: wait this long for the servers that follow the tag.',
    }),
    'max-lag': Flags.duration({
      dependsOn: ['wait'],
      description:
        'Don’t wait for servers that have been silent, or without a right, for this long. Choose more than their interval, and at least 1m.',
    }),
    forget: Flags.string({
      multiple: true,
      helpValue: 'SERVER',
      exclusive: ['list', 'show', 'wait', 'strong', 'token', 'ticket', ...CHANGING],
      description:
        'Take a server off the tag’s list until it reports again, and send that. It ends no right.',
    }),
    ...strongCommitFlags,
    strong: Flags.boolean({
      description: 'Let the consensus group decide. With --list or --show, ask the group first.',
    }),
    ...ticketFlags,
  };
  static override readonly unlocksKeyFirst = false;
  static override readonly examples = [
    'wn tag v1.2 -m "tested on staging"',
    'wn tag --force live v1.2',
    'wn tag live v1.3 --strong --expect v1.2',
    'wn tag --show live',
    'wn tag live --forget web2',
    'wn tag --list "v1.*"',
    'wn tag --force live staging --ticket env:WN_TICKET --wait 5m',
  ];
  static override readonly result =
    '{name, state, previous, changed, commit, device, deviceName, time, msg, level, index?, unchecked?, shipped?, leftOut?: [as in wn status], refused?: {refusedBy, rollback}}; a list is {items: [{name, state, commit, …, rivals}]}; --show adds {files, problem?, missing, revoked, purged, unreleased?: as in wn deploy, moves: [{…, unfinished?}]} to such an item; --show and --wait add {servers: [{device, deviceName, place?, status: delivered|failed|waiting|silent, outcome, differs?, needsUpdate?, serves, heardAgoMs, endedAgoMs?, successor?}], unreported, rollback, rolledBackTo?}; --forget gives {name, forgotten, sentTo, unsent}';

  /** True after a move that reaches no server before the next sync. */
  private isUnsent = false;

  protected async execute(): Promise<Outcome<TagCommandResult>> {
    const { name, rev } = this.args;
    const { list, show, force, message, expect, wait, forget } = this.flags;
    const isDelete = this.flags.delete;
    const needsName =
      show || force || isDelete || (message ?? expect ?? wait ?? forget) !== undefined;
    if (name === undefined && needsName)
      throw new WnError('usage', 'the tag’s name is missing', {
        hint: say`to list the tags: ${wn('tag')}`,
      });
    if (name !== undefined && forget !== undefined) {
      if (rev !== undefined)
        throw new WnError('usage', `one word too many: ${rev}`, {
          hint: 'give --forget once for each server',
        });
      const repository = await this.flushedRepository();
      return forgetServers(this.context, repository, name, forget, this.flags.timeout);
    }
    if (rev !== undefined && (list || show || isDelete))
      throw new WnError('usage', `one word too many: ${rev}`, { hint: 'name one tag at a time' });
    if (name !== undefined && !list && !show) return this.move(name);
    const listing = await this.listing(show ? (name ?? null) : null);
    if (listing instanceof ResultWithExitCode || !('items' in listing)) return listing;
    return { items: listing.items.filter((tag) => matchesPattern(tag.name, name ?? '*')) };
  }

  private async listing(name: string | null): Promise<Outcome<TagListing>> {
    const { context, flags } = this;
    const { strong, timeout: timeoutMs } = flags;
    if (flags.ticket !== undefined) {
      return withTicket(context, flags, [], ({ access, token }) => {
        const read = () =>
          access.listTags({ name, strong: strong || token !== undefined, timeoutMs });
        return this.afterWait(name, read, (wait) => access.waitForServers(wait));
      });
    }
    const repository = await this.flushedRepository();
    const { replica } = repository;
    if (strong) {
      const group = await this.group();
      await group.refresh(timeoutMs);
      await group.updateFiles();
    }
    const read = async (): Promise<TagListing> => {
      const listing = await replica.progress.interruptible(() => tagListing(replica, name));
      if (name === null || flags.wait !== undefined) return listing;
      return { ...listing, ...(await serversNow(context, repository, name, timeoutMs)) };
    };
    return this.afterWait(name, read, (wait) => waitInCopy(context, repository, wait));
  }

  /** Reads the tag after the wait, which may bring its newest move. */
  private async afterWait(
    name: string | null,
    read: () => Promise<TagListing>,
    waitFor: Waiter,
  ): Promise<Outcome<TagListing>> {
    const wait = name === null ? null : this.serverWait(name, null);
    if (wait === null) return read();
    const waited = await waitFor(wait);
    return endingOfWait(wait, await read(), waited);
  }

  private async afterMove(moved: MovedTag, waitFor: Waiter): Promise<Outcome<TagCommandResult>> {
    const { name, commit, refused } = moved;
    if (refused !== undefined) await warnEvenIfQuiet(this.context, refusalWarning(name, refused));
    const wait = this.serverWait(name, commit);
    if (wait === null) return moved;
    const waited = await waitFor(wait).catch((error: unknown) => {
      const { code, message, details } = rethrowIfBug(error);
      // Running a rollback again could take it back.
      const hint = say`the tag has moved; to go on waiting: ${wn('tag', { show: true }, [name], { wait: '5m' })}`;
      throw new WnError(code, message, { hint, details, result: moved, cause: error });
    });
    return endingOfWait(wait, moved, waited);
  }

  private serverWait(name: string, commit: string | null): ServerWait | null {
    const { wait: waitMs, 'max-lag': maxLagMs = null, timeout: timeoutMs } = this.flags;
    return waitMs === undefined ? null : { name, commit, waitMs, maxLagMs, timeoutMs };
  }

  private async move(name: string): Promise<Outcome<TagCommandResult>> {
    const { context, flags } = this;
    const { force, strong, token, timeout, message = null, expect = null } = flags;
    const [rev, isDelete] = [this.args.rev ?? null, flags.delete];
    if (!isDelete) checkTagName(name, context.clock.wallMs());
    const order = { name, rev, isDelete, expect, message, force, strong, token, timeout };
    if (flags.ticket !== undefined) return this.moveWithoutCopy(order);
    const repository = await this.flushedRepository();
    const { replica } = repository;
    const moved = await carryOutTagOrder(context, repository, order, async (text) =>
      stateOfRevision(replica, await revisionArgument(context, replica, text)),
    );
    const isLocal = moved.changed && moved.level !== 'strong' && flags.wait === undefined;
    this.isUnsent = isLocal && replica.config.remotes.length > 0;
    return this.afterMove(moved, (wait) => waitInCopy(context, repository, wait));
  }

  private moveWithoutCopy(order: TagOrder): Promise<Outcome<TagCommandResult>> {
    return withTicket(this.context, this.flags, [], async ({ runner, access, token }) => {
      requireRightToTag(runner, order.strong);
      const moved = await access.moveTag({ ...order, token });
      if (moved.shipped !== undefined)
        await warnEvenIfQuiet(this.context, shippedText(order.name, moved.shipped));
      return this.afterMove(moved, (wait) => access.waitForServers(wait));
    }).catch((error: unknown) => {
      if (hasCode(error, 'conflict') && hasReason(error, 'open_conflicts')) {
        // The anchor doesn't know the job's flags.
        const next = openConflictsHint(commandForCommittedFiles(order));
        throw withHint(error, safeAndNext('nothing was tagged', next));
      }
      if (!hasCode(error, 'unknown_outcome')) throw error;
      // Running a rollback again could take it back.
      const hint = say`the tag may have moved or not; to find out: ${wn('tag', { show: true }, [order.name], { strong: true })}`;
      throw withHint(error, hint);
    });
  }

  protected render(result: TagCommandResult, out: TextOutput): void {
    if ('moves' in result) renderTagDetails(result, out);
    else if ('items' in result) this.renderList(result.items, out);
    else if (this.context.quiet) return;
    else if ('forgotten' in result)
      out.line`took ${result.forgotten.join(', ')} off the servers of ${result.name}`;
    else {
      out.line`${movedText(result)}`;
      renderServers(result, out);
      if (out.style.isPlain && this.isUnsent) out.nextStep('To send the change', wn('push'));
    }
  }

  private renderList(tags: readonly TagResult[], out: TextOutput): void {
    if (!this.context.stdout.isTty) {
      for (const { name } of tags) out.line`${name}`;
      return;
    }
    if (tags.length === 0) out.line`no tags; to name the present state: ${wn('tag', ['NAME'])}`;
    renderTagMoves(tags, (at) => tags[at]!.name, out);
    for (const text of tags.flatMap(rivalsAdvice).map(adviceText)) out.line`${text}`;
  }
}

function movedText({ name, state, previous, changed, level }: MovedTag): string {
  const [from, to] = [previous, state].map((id) => id && shortStateId(id));
  const by = level === 'strong' ? ', decided by the group' : '';
  if (!changed) return `${name} is at ${to} already`;
  if (to === null) return `deleted the tag ${name}, which was at ${from}${by}`;
  if (from === null || from === to) return `tagged ${to} as ${name}${by}`;
  return `moved ${name} from ${from} to ${to}${by}`;
}

/** `*` stands for any text, and `?` for one character. */
function matchesPattern(name: string, pattern: string): boolean {
  // The positions in the name up to which the pattern so far can match.
  let ends = [0];
  for (const char of pattern) {
    const [first] = ends;
    if (first === undefined) return false;
    ends =
      char === '*'
        ? Array.from({ length: name.length + 1 - first }, (_, at) => first + at)
        : ends
            .filter((at) => at < name.length && [name[at], '?'].includes(char))
            .map((at) => at + 1);
  }
  return ends.includes(name.length);
}
