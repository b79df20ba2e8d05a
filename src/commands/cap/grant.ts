/** Answers a device's request with a capability. */
import { pushCommitsForTicket } from '../../app/remotes/pushForNewDevice.js';
import { Args, Flags, WnCommand, type TextOutput } from '../../cli/command.js';
import { readDeviceKeyArgument } from '../../app/workspace/deviceArgument.js';
import { defaultFetchAddresses, resolveFetchAddresses } from '../../app/rights/fetchAddresses.js';
import { rightText } from '../../app/results/capabilities.js';
import {
  grantRequestedRights,
  adviceAfterGrant,
  type GrantResult,
} from '../../app/rights/grant.js';
import { ENDS_EARLY_SHAPE, grantEndText } from '../../app/results/grantEnd.js';
import { rightFlags } from '../../cli/options/rightFlags.js';
import { DEFAULT_TICKET_LIFETIME_MS } from '../../app/rights/tickets.js';

export default class CapGrant extends WnCommand<typeof CapGrant, GrantResult> {
  static override readonly summary = 'Grant a right to a device that asked';
  static override readonly purpose = 'people';
  static override readonly description =
    'First run wn request on the other device, then give its line to this command. It prints the ' +
    'command to run there next: wn clone on a new device, or wn sync if it already has a copy.\n\n' +
    'A request is no secret, unlike a ticket: only the device that made it gets the right. The ' +
    'device keeps its other rights.\n\n' +
    'An Ed25519 key of SSH works in place of a request; see wn help id.\n\n' +
    'wn pushes your commits with the right to the addresses, where the device receives it. If the ' +
    'device’s earlier right has expired and was another one, wn says how to grant that again.\n\n' +
    'The right write includes read, create and delete. Name others as well, as in --act ' +
    'write,strong.';
  static override readonly args = {
    request: Args.string({
      required: true,
      description:
        'The line from wn request, a device’s id, an SSH public key, a file with one of these, or -.',
    }),
  };
  static override readonly flags = {
    ...rightFlags,
    expires: Flags.duration({
      default: DEFAULT_TICKET_LIFETIME_MS,
      description: 'How long the right is valid (7d); 0 means for ever.',
    }),
    via: Flags.string({
      multiple: true,
      helpValue: 'ADDRESS',
      description:
        'Address at which that device can fetch the workspace, or the name of a remote. Default: as in wn invite.',
    }),
  };
  static override readonly examples = [
    'wn cap grant wn-request-1.… --act write --via ssh://me@desk/~/notes',
    'wn cap grant ben.pub --via origin',
    'ssh lap wn request | wn cap grant - --path tasks --expires 0',
  ];
  static override readonly result = `{cap, device, deviceName, act, path, from, expires, ${ENDS_EARLY_SHAPE}, valid, addresses, next, warnings}`;

  protected async execute(): Promise<GrantResult> {
    const request = await readDeviceKeyArgument(this.context, this.args.request);
    const repository = await this.repository();
    const { act, path, expires } = this.flags;
    const via = this.flags.via ?? (await defaultFetchAddresses(repository));
    const granted = await grantRequestedRights(repository, request, {
      act,
      path: path === undefined ? null : repository.path(path),
      expiresMs: expires === 0 ? null : expires,
      via: resolveFetchAddresses(via, repository.replica, this.context.cwd),
    });
    const pushed = await pushCommitsForTicket(this.context, repository, granted.addresses);
    const advice = this.flags.via === undefined ? adviceAfterGrant(repository, granted) : [];
    const warnings = [...granted.warnings, ...pushed.warnings, ...advice];
    await this.notices(warnings);
    return { ...granted, warnings };
  }

  protected render(result: GrantResult, out: TextOutput): void {
    const { deviceName, device, next } = result;
    if (out.style.isPlain) {
      out.prose`${out.style.bold(deviceName)} may ${rightText(result, out.style.time)}.`;
      if (result.endsEarly) out.prose(grantEndText('That right', result, out.style.exactTime));
      return out.nextStep('There, run', next);
    }
    out.line`${out.style.bold(deviceName)} may ${rightText(result, out.style.time)} (${device})`;
    if (result.endsEarly) out.line(grantEndText('that right', result, out.style.exactTime));
    out.line`there, run: ${next}`;
  }
}
