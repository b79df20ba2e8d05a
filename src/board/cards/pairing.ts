/** `wn pair` on the board: shows the four words, and keeps the outcome for the page. */
import { WnError } from '../../core/errors.js';
import { elsewhere, wn } from '../../core/hints/commandLine.js';
import type { LiveWorkspace } from '../../app/live/liveWorkspace.js';
import { ownPersonName } from '../../app/members/pairedDevice.js';
import { chooseMeetingWays } from '../../app/pairing/chooseWays.js';
import { startPairing, type OpenPairing, type PairedDevice } from '../../app/pairing/invite.js';
import { showRelayLocation } from '../../app/remotes/connect/address.js';
import { grantEndText } from '../../app/results/grantEnd.js';
import { rightsForOwnDevice } from '../../app/rights/delegation.js';
import { withInterruptSignal, withoutQuestions } from '../../app/workspace/context.js';
import { toWnError } from '../../app/workspace/failure.js';
import type { PairingRights, PairingStatus } from './types.js';
import { printText, say } from '../../core/phrase.js';

/** Only this machine's own browser gets one, because a pairing grants rights with this device's key. */
export class BoardPairing {
  /** Null before the first pairing, and after `cancel`. */
  status: PairingStatus | null = null;
  private cancelled = new AbortController();
  private ended: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly live: LiveWorkspace,
    private readonly onChange: () => void,
  ) {}

  /** Ends an earlier pairing. Throws `denied`, or `unreachable` if no device could find this one. */
  async start(rights: PairingRights): Promise<void> {
    const earlier = this.cancel();
    const { signal } = (this.cancelled = new AbortController());
    const update = (change: Partial<PairingStatus>): void => {
      if (signal.aborted || this.status === null) return;
      this.status = { ...this.status, ...change };
      this.onChange();
    };
    const opening = earlier.then(() => this.open(rights, signal, update));
    this.ended = opening
      .then(({ joined }) => joined)
      .then(
        (joined) =>
          update({ state: 'joined', deviceName: joined.deviceName, remark: remarkOn(joined) }),
        (error: unknown) => update({ state: 'failed', remark: toWnError(error).message }),
      );
    const { words, ways, expires } = await opening;
    if (signal.aborted) return;
    const relay = ways.find((way) => way.relay !== null)?.relay ?? null;
    const flags = { relay: relay && showRelayLocation(relay) };
    const isLocalOnly = ways.every(({ name }) => name === 'lan');
    const shown = {
      words,
      command: printText(wn('join', words.split(' ') as [string, string, string, string], flags)),
      expires,
      isLocalOnly,
    };
    this.status = { state: 'waiting', ...shown, deviceName: null, remark: null };
  }

  /** Resolves once the words no longer work. */
  async cancel(): Promise<void> {
    this.cancelled.abort();
    this.status = null;
    this.onChange();
    await this.ended;
  }

  private async open(
    rights: PairingRights,
    signal: AbortSignal,
    update: (change: Partial<PairingStatus>) => void,
  ): Promise<OpenPairing> {
    const { location, replica } = this.live.repository;
    // Nobody at the page would see a question in the terminal.
    const context = withInterruptSignal(withoutQuestions(this.live.context), signal);
    return startPairing(context, location, {
      member: rights === 'own' ? ownPersonName(replica) : null,
      act: rights === 'own' ? rightsForOwnDevice(replica) : rights,
      path: null,
      expiresMs: null,
      via: [],
      name: null,
      ways: await chooseMeetingWays(context, replica.config, { relays: [], lan: true }),
      warn: (remark) => update({ remark: printText(remark) }),
      onGranted: ({ deviceName }) => update({ state: 'sending', deviceName }),
    });
  }
}

function remarkOn({ fetched, expires, endsEarly }: PairedDevice): string | null {
  if (!fetched) return 'it didn’t fetch the whole workspace';
  if (expires === null || endsEarly === undefined) return null;
  return `${printText(grantEndText('its right', { expires }))}, because ${printText(endsEarly.why)}`;
}

export function pairingUnavailable(): WnError {
  return new WnError('denied', 'only the browser on the machine itself can add a device', {
    safe: 'nothing was changed',
    hint: say`run ${elsewhere(wn('pair'))} on a device of yours`,
  });
}
