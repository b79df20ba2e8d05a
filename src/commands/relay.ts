/** `wn relay`: connects devices that can't reach each other directly. */
import { Flags, ServerCommand } from '../cli/command.js';
import { runRelay } from '../app/servers/relay.js';
import { RELAY_DRAIN_MS } from '../core/limits.js';

/**
 * Extra time at shutdown for the sockets to close, after the grace period for running transfers.
 */
const SETTLING_MS = 1_000;

export default class Relay extends ServerCommand<typeof Relay> {
  static override readonly summary = 'Connect devices that can’t reach each other';
  static override readonly purpose = 'sync';
  static override readonly description =
    'A device behind a firewall connects with wn serve --relay. Others then reach it at ' +
    'wn+relay://RELAY/DEVICE. The relay needs no repository and no key. It can’t read the ' +
    'traffic, and sees only addresses, sizes and times.\n\n' +
    'With --dht the relay is also a private DHT, on the UDP port of --listen and the next two. ' +
    'Devices with WN_DHT=HOST:PORT find each other there instead of in the public DHT. They ' +
    'connect directly where their routers allow it, and through the relay otherwise.\n\n' +
    'The same port accepts WebSockets at /wn, for networks that let only HTTP through. On SIGHUP ' +
    'the relay reads its certificate again, for example after a renewal. The log is on standard ' +
    'error, one line of JSON for each event.';
  static override readonly flags = {
    listen: Flags.string({
      helpValue: 'HOST:PORT',
      required: true,
      description: 'Address to listen on; :PORT means every address of this machine.',
    }),
    root: Flags.string({
      helpValue: 'DIR',
      description: 'Folder for mailboxes. Default: relay, in WN_HOME.',
    }),
    dht: Flags.boolean({ description: 'Also be a private DHT, for devices with WN_DHT.' }),
    'public-host': Flags.string({
      helpValue: 'HOST',
      description:
        'Name or IPv4 address at which devices reach the DHT. Default: that of --listen.',
      dependsOn: ['dht'],
    }),
    'tls-cert': Flags.string({
      helpValue: 'FILE',
      description: 'Use TLS with this certificate (PEM). Default: plain TCP.',
      dependsOn: ['tls-key'],
    }),
    'tls-key': Flags.string({
      helpValue: 'FILE',
      description: 'The certificate’s private key (PEM).',
      dependsOn: ['tls-cert'],
    }),
  };
  static override readonly graceMs = RELAY_DRAIN_MS + SETTLING_MS;
  static override readonly unlocksKeyFirst = false;
  static override readonly examples = [
    'wn relay --listen :5100',
    'wn relay --listen :5100 --dht --public-host relay.example.org',
  ];
  static override readonly result = '{ready, address, dht?}, once it listens';

  protected async execute(): Promise<void> {
    const { listen, root, 'tls-cert': cert, 'tls-key': key } = this.flags;
    const tls = cert !== undefined && key !== undefined ? { cert, key } : null;
    const dht = this.flags.dht === true ? { publicHost: this.flags['public-host'] } : null;
    await runRelay(this.context, { listen, root, tls, dht }, (ready) => {
      const more = ready.dht === undefined ? '' : `; on each device: WN_DHT=${ready.dht}`;
      return this.announce({ ready: true, ...ready }, `listening: ${ready.address}${more}`);
    });
  }
}
