/** `wn serve`: answers devices that sync with this copy. */
import { Args, Flags, ServerCommand, WnError } from '../cli/command.js';
import { serveOnPort, serveStdio, serveLan, serveRelayed } from '../app/servers/serve.js';
import { commandName } from '../core/hints/commandName.js';

export default class Serve extends ServerCommand<typeof Serve> {
  static override readonly summary = 'Let other members sync with this copy';
  static override readonly purpose = 'sync';
  static override readonly asksInPipes = false;
  static override readonly description =
    'Choose how the others reach this copy:\n\n' +
    '  --listen HOST:PORT  directly, at an address of this machine\n' +
    '  --lan               in the local network, without an address\n' +
    '  --relay ADDRESS     through a relay, if nobody can connect to this machine\n' +
    '  --stdio             through ssh; wn on the other side starts this itself\n\n' +
    'wn receives commits of members and updates files that have no uncommitted edits. To leave ' +
    'the files alone, set receive.materialise to false with wn config.\n\n' +
    'Give the printed address to the others. It contains the key of this device, so that no other ' +
    'device can answer in its place. A relay can’t read what passes through it.\n\n' +
    'With --lan, wn announces itself by multicast DNS. Only members of the workspace can see who ' +
    'it is and get an answer. If a firewall allows only one port, add --listen :PORT.';
  static override readonly args = {
    path: Args.string({ description: 'The workspace. Default: that of the current folder.' }),
  };
  static override readonly flags = {
    stdio: Flags.boolean({ description: 'Use standard input and output, for one sync.' }),
    listen: Flags.string({
      helpValue: 'HOST:PORT',
      description: 'Address to listen on; :PORT means every address of this machine.',
      exclusive: ['stdio'],
    }),
    relay: Flags.string({
      helpValue: 'ADDRESS',
      description: 'Use this relay, with the address that wn relay prints.',
      exclusive: ['stdio', 'listen'],
    }),
    lan: Flags.boolean({
      description: 'Answer members in the local network, who run wn sync --lan.',
      exclusive: ['stdio', 'relay'],
    }),
  };
  static override readonly examples = [
    'wn serve --listen :5000',
    'wn serve --stdio ~/notes',
    'wn serve --relay wn+relays://relay.example',
    'wn serve --lan',
  ];
  static override readonly result = '{ready, address}, once it listens';

  protected async execute(): Promise<void> {
    const { stdio, listen, relay, lan } = this.flags;
    const { path } = this.args;
    const ready =
      (how: string) =>
      (address: string): Promise<void> =>
        this.announce({ ready: true, address }, `${how}: ${address}`);
    if (stdio) {
      await serveStdio(this.context, path);
    } else if (lan) {
      await serveLan(this.context, path, listen ?? ':0', ready('reachable in the local network'));
    } else if (listen !== undefined) {
      await serveOnPort(this.context, path, listen, ready('listening'));
    } else if (relay !== undefined) {
      await serveRelayed(this.context, path, relay, ready('reachable'));
    } else {
      const message = `${commandName('serve')} needs to know how others reach this copy`;
      throw new WnError('usage', message, {
        hint: 'give --listen HOST:PORT, --lan, --relay ADDRESS, or --stdio',
      });
    }
  }
}
