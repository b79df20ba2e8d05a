/** Shows four words with which one other device can join, and waits for it. */
import { Flags, WnCommand, type TextOutput } from '../cli/command.js';
import { askWhoseDevice, OTHER_PERSON_NOTE, ownPersonName } from '../app/members/pairedDevice.js';
import { chooseMeetingWays, isRelayLocation, trackWaysOfUp } from '../app/pairing/chooseWays.js';
import { startPairing, type OpenPairing, type PairedDevice } from '../app/pairing/invite.js';
import type { MeetingWay } from '../app/pairing/meetingWays.js';
import { showRelayLocation } from '../app/remotes/connect/address.js';
import { NO_INTERNET_HINT } from '../app/remotes/connect/discovery.js';
import { rightText } from '../app/results/capabilities.js';
import { ENDS_EARLY_SHAPE, grantEndText } from '../app/results/grantEnd.js';
import { rightsForOwnDevice } from '../app/rights/delegation.js';
import type { DeviceGrant } from '../app/rights/grant.js';
import { readUpState } from '../app/live/upState.js';
import { closeRepositorySession, withInterruptSignal } from '../app/workspace/context.js';
import { writeSecretFile } from '../app/workspace/secretFile.js';
import { meetingFlags } from '../cli/options/meetingFlags.js';
import { rightFlags } from '../cli/options/rightFlags.js';
import { corrected, elsewhere, wn } from '../core/hints/commandLine.js';
import { EXIT, safeAndNext, WnError } from '../core/errors.js';
import { resolveFetchAddresses } from '../app/rights/fetchAddresses.js';
import { resolveTyped } from '../node/disk/nativePaths.js';
import { rightInProse } from '../cli/render/memberWords.js';
import { styleFor } from '../cli/output.js';
import { printText, say, type UserText } from '../core/phrase.js';
import { commandName } from '../core/hints/commandName.js';
import { ResultWithExitCode, type Outcome } from '../app/workspace/outcome.js';

const OTHER_FILE = safeAndNext(
  'nothing was changed',
  say`name another file: ${corrected('pair', { flags: { out: 'FILE' } })}`,
);

export default class Pair extends WnCommand<typeof Pair, PairedDevice> {
  static override readonly summary = 'Let another device join with four words';
  static override readonly purpose = 'people';
  static override readonly description =
    'Shows four words, and waits until the other device runs wn join with them. Then wn grants ' +
    'that device its rights, sends it the workspace, and shows its name.\n\n' +
    'The words work for one device, for ten minutes, and for three tries. Anybody who has them in ' +
    'that time can join, so check the name. To take the rights back, run wn device revoke.\n\n' +
    'The devices meet in the local network, at a relay, or through the internet if you have ' +
    'allowed that (discovery.internet in wn config). The relay of --relay becomes the setting ' +
    'discovery.relay, unless that is set. For a device that isn’t online now, or for ' +
    'many devices, use wn invite.\n\n' +
    'By default the new device can write, claim (strong) and add further devices (delegate), as ' +
    'far as this one can. For somebody else’s device, you may want less: --act write, or --act read.\n\n' +
    'If you are in the list of members, a device of your own gets your role. At a terminal, wn asks ' +
    'whether it is yours. A script says so with --own, or gives --act, --path or --expires. Otherwise wn exits with 3.';
  static override readonly flags = {
    ...rightFlags,
    act: Flags.string({
      helpValue: 'A,…',
      description: 'Rights to grant, with commas. Default: write,strong,delegate.',
    }),
    expires: Flags.duration({
      description: 'How long the rights are valid. Default, and with 0: for ever.',
    }),
    own: Flags.boolean({
      exclusive: ['act', 'path', 'expires'],
      description: 'The new device is yours. Don’t ask.',
    }),
    ...meetingFlags,
    via: Flags.string({
      multiple: true,
      helpValue: 'ADDRESS',
      description: 'Another place that has the workspace. It becomes a remote of the new copy.',
    }),
    out: Flags.string({
      helpValue: 'FILE',
      description: 'Write the words to this file, which only you can read.',
    }),
    name: Flags.string({
      helpValue: 'NAME',
      description: 'The workspace’s name for the other device.',
    }),
  };
  static override readonly examples = [
    'wn pair',
    'wn pair --act read --expires 30d',
    'wn pair --relay wn+relays://relay.example',
  ];
  static override readonly endless = true;
  static override readonly result = `{ready, words, command, ways, expires}, once it waits; then {device, deviceName, cap, act, expires, ${ENDS_EARLY_SHAPE}, fetched, member?}`;

  protected async execute(): Promise<Outcome<PairedDevice>> {
    const repository = await this.repository();
    const { act, path, expires = 0, via = [], name, relay } = this.flags;
    const { location, replica } = repository;
    const relays = [...(relay === undefined ? [] : [relay]), ...via.filter(isRelayLocation)];
    const addresses = via.filter((address) => !isRelayLocation(address));
    const cancelled = new AbortController();
    const signal = AbortSignal.any([this.context.interruption.signal, cancelled.signal]);
    const context = withInterruptSignal(this.context, signal);
    const warn = (text: UserText): void => void this.notice(text).catch(() => undefined);
    const isUp = (await readUpState(replica))?.running === true;
    const keepWays = trackWaysOfUp(context, location);
    const hasTerms = [act, path, this.flags.expires].some((flag) => flag !== undefined);
    const user = hasTerms ? null : this.flags.own ? 'own' : await askWhoseDevice(context, replica);
    const member = hasTerms || user === 'other' ? null : ownPersonName(replica);
    if (member !== null && user === null) {
      throw new WnError('partly', `only a device of your own may get the role of ${member}`, {
        safe: 'nothing was changed',
        hint: say`if the new device is yours: ${corrected('pair', { flags: { own: true } })}; if it is another person’s: ${corrected('pair', { flags: { act: 'write' } })}`,
      });
    }
    const options = {
      member,
      act: act ?? (user === 'other' ? 'write' : rightsForOwnDevice(replica)),
      path: path === undefined ? null : repository.path(path),
      expiresMs: expires === 0 ? null : expires,
      via: resolveFetchAddresses(addresses, replica, context.cwd),
      name: name ?? null,
      ways: await chooseMeetingWays(context, replica.config, {
        relays,
        lan: !this.flags['no-lan'],
      }),
      warn,
      onGranted: ({ deviceName }: DeviceGrant) => warn(`sending the workspace to ${deviceName}`),
    };
    await closeRepositorySession(context);
    const pairing = await startPairing(context, location, options);
    await this.showWords(pairing).catch(async (error: unknown) => {
      cancelled.abort();
      await pairing.joined.catch(() => undefined);
      throw error;
    });
    if (user === 'other') warn(OTHER_PERSON_NOTE);
    if (member !== null && user === null)
      warn(
        say`the device will belong to ${member}; for somebody else, use ${wn('member add', ['NAME'])}`,
      );
    if (!isUp)
      warn(say`only committed files are sent; to commit and sync each save, run ${wn('up')} here`);
    const joined = await pairing.joined;
    await keepWays(relays.length > 0 ? relayOf(pairing) : null);
    return joined.fetched ? joined : new ResultWithExitCode(joined, EXIT.partly);
  }

  private async showWords(pairing: OpenPairing): Promise<void> {
    const { words, ways, expires } = pairing;
    const { out } = this.flags;
    const file = out === undefined ? null : resolveTyped(this.context.cwd, out);
    if (file !== null) await writeSecretFile(file, `${words}\n`, OTHER_FILE);
    const relay = relayOf(pairing);
    const flags = { relay: relay && showRelayLocation(relay) };
    const four = words.split(' ') as [string, string, string, string];
    const command = elsewhere(wn('join', out === undefined ? four : [out], flags));
    const names = [...new Set(ways.map(({ name }) => name))];
    const ready = { ready: true, words: file === null ? words : null, file };
    await this.announce(
      { ...ready, command: printText(command), ways: names, expires },
      say`${styleFor(this.context).isPlain ? 'On' : 'on'} the other device, within 10 minutes:  ${command}`,
    );
    if (names.every((name) => name === 'lan'))
      await this.notice(say`the other device must be in this local network; ${NO_INTERNET_HINT}`);
  }

  protected render(joined: PairedDevice, out: TextOutput): void {
    if (out.style.isPlain) return renderPairedScreen(joined, out);
    const name = out.style.bold(joined.deviceName);
    if (joined.fetched)
      out.prose`${name} joined${joined.member === undefined ? '' : ` as a device of ${joined.member}`}, with the right ${rightText(joined, out.style.time)}`;
    else {
      out.prose`${name} has the right ${rightText(joined, out.style.time)}, but didn’t fetch the whole workspace`;
      out.line`see what ${commandName('join')} printed there; for new words, run ${wn('pair')} again`;
    }
    if (joined.endsEarly) out.prose(grantEndText('that right', joined, out.style.exactTime));
    out.prose`if that isn’t your device: ${wn('device revoke', [joined.device])}`;
  }
}

function renderPairedScreen(joined: PairedDevice, out: TextOutput): void {
  const name = out.style.bold(joined.deviceName);
  const owner = joined.member === undefined ? '' : ` as a device of ${joined.member}`;
  out.prose`${name} joined${owner}. It ${rightInProse(joined, out.style)}.`;
  if (joined.endsEarly) out.prose`${grantEndText('Its access', joined, out.style.when)}.`;
  if (!joined.fetched) {
    out.prose('It didn’t fetch the whole workspace. The message on that device says why.');
    out.nextStep('For new words', wn('pair'));
  }
  out.nextStep('If you don’t know that device', wn('device revoke', [joined.device]));
}

/** The first relay at which this device waits. */
function relayOf({ ways }: OpenPairing): MeetingWay['relay'] {
  return ways.find((way) => way.relay !== null)?.relay ?? null;
}
