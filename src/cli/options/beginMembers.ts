/** Begins the list of members at a terminal, for `wn member init` and for the first invitation. */
import { addAnchor } from '../../app/anchors/addAndRemove.js';
import { ConsensusClient } from '../../app/group/client.js';
import { refreshRoster, type DecisionOptions } from '../../app/members/decide.js';
import { remoteThatShouldDecide } from '../../app/members/decidingPlace.js';
import { moveOver, type MoveOverResult } from '../../app/members/moveOver.js';
import type { DeviceOffer } from '../../app/members/ownDevices.js';
import { serverDevices } from '../../app/group/serverDevices.js';
import { rightText } from '../../app/results/capabilities.js';
import { firstFew } from '../../core/text/firstFew.js';
import { holderText } from '../../app/rights/holders.js';
import { notice } from '../../app/workspace/context.js';
import type { Repository } from '../../app/workspace/repository.js';
import { orNull, rethrowIfBug, WnError } from '../../core/errors.js';
import { showDevice } from '../../core/model/ids.js';
import { invocationOf } from '../../app/workspace/invocation.js';
import { isTerminal } from '../../node/tty.js';
import type { CommandContext } from '../context.js';
import { styleFor, TextOutput } from '../output.js';
import { renderMemberTable } from '../render/members.js';
import { ownMember, checkedMemberName } from '../../app/members/names.js';
import { ownNameOf } from '../../app/results/memberNames.js';
import { allCaps, holdersOf } from '../../app/rights/chains.js';
import { foldedName } from '../../caps/roster/records.js';
import { rightInProse } from '../render/memberWords.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';
import { commandName } from '../../core/hints/commandName.js';

const OTHERS_LISTED_MAX = 5;

/**
 * Does nothing if the workspace has members, or in a script without `yes`. Also lets a remote decide,
 * without which nobody could join there. Throws `interrupted` if the user declines.
 */
export async function offerToBeginMembers(
  context: CommandContext,
  repository: Repository,
  options: DecisionOptions & { readonly yes: boolean },
): Promise<void> {
  const isStarted = (): boolean => repository.replica.authority.roster.isStarted;
  // People send an invitation into a pipe or a file, and can still answer on standard error.
  const isAtTerminal =
    context.canAsk && !context.json && !context.inBatch && context.stderr.isTty && isTerminal(0);
  if (!(options.yes || context.interactive || isAtTerminal) || isStarted()) return;
  await refreshRoster(context, repository, options);
  if (isStarted()) return;
  let remote = null as string | null;
  const confirm = async (preview: MoveOverResult): Promise<boolean> => {
    remote = await remoteThatShouldDecide(repository);
    if (options.yes) return true;
    const out = new TextOutput(styleFor(context), false, invocationOf(context));
    out.prose('This workspace has no list of members yet. It would begin with:');
    const servers = new Set([...serverDevices(repository)].map(showDevice));
    const persons = preview.members.filter(
      ({ devices }) => !devices.some(({ device }) => servers.has(device)),
    );
    renderMemberPlan(preview, out, persons, true);
    if (remote !== null)
      out.prose`New devices join through ${remote}, so from now on ${remote} decides who is a member, and who wins a race.`;
    if (out.style.isPlain)
      out.nextStep('For another name, answer no, and run', wn('member init', { name: 'NAME' }));
    await context.stderr.write(out.content());
    const question = { text: 'Begin with these members', flag: commandName('member init') };
    if (await context.prompter.confirm({ ...context, interactive: true }, question)) return true;
    throw new WnError('interrupted', 'nothing was changed', {
      hint: say`to choose names and devices, see: ${wn('member init', { help: true })}`,
    });
  };
  // In a script, nobody sees the name first, and the login is often a runner's. Scripts also
  // rely on the device's name.
  const name = options.yes ? undefined : personName(context, repository);
  const isOwnDevice = options.yes ? undefined : ownDeviceQuestion(context);
  const choices = { name, persons: [], leftOut: [], isOwnDevice };
  await moveOver(context, repository, { ...options, ...choices, confirm });
  const owner = options.yes ? ownMember(repository.replica)?.name : undefined;
  if (owner !== undefined) {
    const rename = wn('member set', [owner], { name: 'NAME' });
    await notice(
      context,
      say`began the list of members, with you as the owner ${owner}; for another name: ${rename}`,
    );
  }
  if (remote === null) return;
  const move = { url: remote, keepFounder: false, timeoutMs: options.timeoutMs };
  // The invitation is still of use, and comes with a warning that names the missing step.
  const moved = await addAnchor(new ConsensusClient(context, repository), move).catch(rethrowIfBug);
  const notes = moved instanceof WnError ? [`${remote}: ${moved.message}`] : (moved.notes ?? []);
  if (options.yes && !(moved instanceof WnError))
    await notice(context, `${remote} now decides on members, claims and strong commits`);
  for (const note of notes) await notice(context, note);
}

export function ownDeviceQuestion(
  context: CommandContext,
): (offer: DeviceOffer) => Promise<boolean> {
  let isFirst = true;
  return async ({ name, key, origin }) => {
    const out = new TextOutput(styleFor(context), false, invocationOf(context));
    if (isFirst)
      out.prose`A device of yours gets all your rights. Anybody can choose a name, so compare the key with the one that ${elsewhere(wn('id'))} prints there.`;
    isFirst = false;
    out.line`  ${name}, ${origin}`;
    out.line`  ${key}`;
    await context.stderr.write(out.content());
    const question = { text: `Is ${name} your own device`, flag: '--person' };
    return context.prompter.confirm({ ...context, interactive: true }, question);
  };
}

/** The login, since a device is usually named after its host. Undefined if that names no person, or another device. */
function personName({ env }: CommandContext, { replica }: Repository): string | undefined {
  const login = env['USER'] ?? env['LOGNAME'] ?? env['USERNAME'] ?? '';
  if (login === 'root' || orNull(() => checkedMemberName(login)) === null) return undefined;
  const others = [...holdersOf(allCaps(replica))].filter((device) => device !== replica.device);
  const isTaken = others.some(
    (device) => foldedName(ownNameOf(replica, device) ?? '') === foldedName(login),
  );
  return isTaken ? undefined : login;
}

/** `persons` are the members that may be devices of one person. `isOffer` is false in `wn member init`. */
export function renderMemberPlan(
  { members, others, unfit, unreached }: MoveOverResult,
  out: TextOutput,
  persons = members,
  isOffer = false,
): void {
  const { isPlain } = out.style;
  renderMemberTable(members, out);
  for (const right of others.slice(0, OTHERS_LISTED_MAX))
    if (isPlain)
      out.prose`Not a member: ${holderText(right)} (${rightInProse(right, out.style)}). It ends with its maker’s right.`;
    else
      out.prose`no member, and ends with its maker’s right: ${holderText(right)}, ${rightText(right, out.style.time)}`;
  if (others.length > OTHERS_LISTED_MAX)
    out.prose`and ${others.length - OTHERS_LISTED_MAX} more: ${wn('cap list')}`;
  if (unfit !== undefined)
    out.prose`no person holds the key of ${firstFew(unfit)}, so it doesn’t become a device of an admin or owner`;
  if (unreached !== undefined)
    out.prose`nothing was fetched from ${firstFew(unreached.map(({ name }) => name))}, so devices may be missing`;
  if (persons.filter(({ kind, devices }) => kind === 'person' && devices.length === 1).length > 1) {
    const init = wn('member init', { person: 'NAME=DEVICE,DEVICE' });
    const what = isOffer ? init : '--person NAME=DEVICE,DEVICE';
    const how = isOffer ? 'answer no, and run' : 'add';
    if (isPlain) out.nextStep(`If one person has several of these devices, ${how}`, what);
    else
      out.prose`if several devices belong to one person, ${isOffer ? `${how}:` : 'say so with'} ${what}`;
  }
}
