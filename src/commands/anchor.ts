/** `wn anchor`: runs an always-on peer for many workspaces. */
import { Flags, ServerCommand } from '../cli/command.js';
import { runAnchor, type AnchorOptions, type AnchorReadyResult } from '../app/servers/anchor.js';
import { parseListenAddress } from '../app/servers/listen.js';
import { AnchorJobs } from '../jobs/dispatch/anchorJobs.js';
import { serveAnchorBoard } from '../board/anchorBoard.js';
import { readTlsFiles, type TlsCertAndKey } from '../board/server.js';
import {
  anchorSecretIn,
  isWildcardAddress,
  ANCHOR_ADDRESS_HINT,
} from '../app/remotes/connect/address.js';
import { isHostAndPort } from '../app/servers/anchorConfig.js';
import { WnError } from '../core/errors.js';
import { styleFor, TextOutput } from '../cli/output.js';
import { elsewhere, wn } from '../core/hints/commandLine.js';

export default class Anchor extends ServerCommand<typeof Anchor> {
  static override readonly summary = 'Run a server that keeps workspaces reachable';
  static override readonly purpose = 'sync';
  static override readonly description =
    'Use this command on a server to run an anchor, and wn anchors add in your workspace to use ' +
    'that anchor.\n\n' +
    'An anchor stores the commits of its workspaces and passes them on. Members can sync with it ' +
    'while other devices are off. It never writes out the workspace’s files. Add a workspace with ' +
    'wn anchors add, or with wn anchor allow if the anchor shouldn’t vote.\n\n' +
    'The anchor has a device key of its own, which it keeps in DIR. Only members of a workspace ' +
    'can find out that the anchor hosts it.\n\n' +
    'Until the anchor has an owner, the address that it prints includes a secret. The first ' +
    'device that gives this address to wn anchors add becomes the owner, and only owners can ' +
    'add workspaces. So don’t show a new anchor’s output or log to others. The address is also in ' +
    'DIR/address, and goes on working after the secret is spent.\n\n' +
    'With --dht the anchor needs no public address, and can run behind a home router. It prints ' +
    'a second address without a host, wn://KEY, at which members find it in the DHT.\n\n' +
    'DIR/anchor.json may hold settings as JSON:\n\n' +
    '  address                HOST:PORT at which others reach the anchor\n' +
    '  owners                 devices that may bring workspaces, without a secret\n' +
    '  quota                  most space for each workspace, such as "5GB"\n' +
    '  quotas                 exceptions, such as {"WORKSPACE": "20GB"}\n' +
    '  refuse                 devices that get no access\n' +
    '  connections            limit for all connections (4096)\n' +
    '  connectionsUnproven    limit for those without a proven right (2048)\n' +
    '  connectionsPerAddress  the same, for one address (1024)\n' +
    '  bytesPerSecond         limit for each device\n' +
    '  signaturesPerSecond    limit for each device (2000; less on a slow machine)\n\n' +
    'On SIGHUP the anchor reads this file and the board’s certificate again. On SIGTERM it ' +
    'accepts no more connections, finishes running exchanges within 10 s, and exits with 0.\n\n' +
    'With --board, members can open the board of a workspace at the anchor, without wn on their ' +
    'device. wn board --at prints the address for a browser. It gets the rights of a new device, ' +
    'and wn device revoke ends its access. Without --tls-cert, put a proxy with a certificate in ' +
    'front of it.\n\n' +
    'HTTP serves /healthz, /readyz and /metrics. The log is on standard error, one line of JSON ' +
    'for each event.';
  static override readonly flags = {
    root: Flags.string({
      required: true,
      helpValue: 'DIR',
      description: 'Folder for the anchor’s key and workspaces.',
    }),
    listen: Flags.string({
      required: true,
      helpValue: 'HOST:PORT',
      description: 'Address to listen on; :PORT means every address of this machine.',
    }),
    address: Flags.string({
      helpValue: 'HOST:PORT',
      description:
        'Address at which others reach the anchor. Default: that of anchor.json, or of --listen.',
    }),
    dht: Flags.boolean({
      description:
        'Also listen in the DHT: that of WN_DHT, or with discovery.internet the public one.',
    }),
    http: Flags.string({
      helpValue: 'HOST:PORT',
      description: 'Address for HTTP. Default: the next port, for this machine only.',
    }),
    board: Flags.string({
      helpValue: 'HOST:PORT',
      description: 'Serve the boards of the workspaces at this address.',
    }),
    'tls-cert': Flags.string({
      helpValue: 'FILE',
      description: 'Encrypt the board’s connections with this certificate (PEM).',
      dependsOn: ['board', 'tls-key'],
    }),
    'tls-key': Flags.string({
      helpValue: 'FILE',
      description: 'The certificate’s key (PEM).',
      dependsOn: ['tls-cert'],
    }),
  };
  static override readonly graceMs = 10_000;
  static override readonly unlocksKeyFirst = false;
  static override readonly examples = [
    'wn anchor --root ~/anchor --listen :5000 --address a1.example:5000',
  ];
  static override readonly result = '{ready, address, dht?, http, board?}, once it listens';

  protected async execute(): Promise<void> {
    const { root, listen, address, http, board, dht } = this.flags;
    if (address !== undefined && !isHostAndPort(address)) {
      throw new WnError('usage', `--address needs a host and a port: ${address}`, {
        safe: 'nothing is served',
        hint: 'give both, as in --address a1.example:5000',
      });
    }
    const withBoard = board === undefined ? {} : { startBoard: this.boardAt(board) };
    const isPlain =
      styleFor(this.context).isPlain && !this.context.json && this.flags.get === undefined;
    const logsReady = !(isPlain && this.context.stderr.isTty);
    const options = { root, listen, address, http: http ?? null, dht, logsReady, ...withBoard };
    await runAnchor(this.context, { ...options, jobs: new AnchorJobs() }, (ready) =>
      isPlain ? this.showReady(ready) : this.announceReady(ready),
    );
  }

  private announceReady(ready: AnchorReadyResult): Promise<void> {
    const { address, dht, http, board } = ready;
    const next = isWildcardAddress(address) && !this.flags.dht ? `; ${ANCHOR_ADDRESS_HINT}` : '';
    const all = [address, dht, http, board].filter((one) => one !== undefined);
    return this.announce({ ...ready }, `listening: ${all.join(', ')}${next}`);
  }

  private showReady({ address, dht, http, board }: AnchorReadyResult): Promise<void> {
    const out = new TextOutput(styleFor(this.context));
    out.prose`The anchor is running. Its health and metrics are at ${http}.`;
    if (board !== undefined) out.prose`Its boards are at ${board}.`;
    const direct = isWildcardAddress(address) ? undefined : address;
    const addresses = [direct, dht].filter((one) => one !== undefined);
    if (addresses.length === 0) out.prose`Others can’t call ${address}: ${ANCHOR_ADDRESS_HINT}`;
    if (anchorSecretIn(address) !== null)
      out.prose('Its address includes a secret. Whoever adds the anchor with it first owns it.');
    for (const one of addresses) {
      const how = one === dht ? 'through the DHT' : 'to a workspace';
      out.nextStep(`To add it ${how}, run on your device`, elsewhere(wn('anchors add', [one])));
    }
    return this.context.stdout.write(out.content());
  }

  private boardAt(place: string): NonNullable<AnchorOptions['startBoard']> {
    const { 'tls-cert': cert, 'tls-key': key } = this.flags;
    const read = (): TlsCertAndKey | null => readTlsFiles(this.context.cwd, cert, key);
    const options = { ...parseListenAddress(place), tls: read(), readTls: read };
    return (context, anchor) => serveAnchorBoard(context, anchor, options, this.notice);
  }
}
