/** The local network, without a packet in it: what devices announce stays in this process. */
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import type { LocalNetwork, ReceivedAnnouncement } from '../../src/core/lanPorts.js';
import { DONE, expectFollowed } from '../commands/followHints.js';
import { workspaceOfTwo, type Machine, type Server } from '../commands/machine.js';

/** An address of this machine alone that isn't called so. */
const HERE = '[::ffff:127.0.0.1]:0';

function forbidden(): never {
  throw new Error('uv_interface_addresses returned Unknown system error 97');
}

describe('a hint on the local network', function () {
  const { networkInterfaces } = os;
  let real: LocalNetwork;
  let network: LocalNetwork;
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;
  let server: Server | null = null;
  let heard: ReceivedAnnouncement[] = [];

  before(async () => {
    // The same module instance that commands use.
    ({ localNetwork: network } = await import('../../src/node/net/mdns.js'));
    real = { ...network };
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'one\n' }));
  });
  after(async () => {
    await server?.stop();
    Object.assign(network, real);
    reach(networkInterfaces);
    dispose();
  });

  /** Which networks the machine is in. */
  function reach(interfaces: typeof networkInterfaces): void {
    os.networkInterfaces = interfaces;
    syncBuiltinESMExports();
  }

  /** Announcements are heard as long as they aren't forgotten. */
  const connected: LocalNetwork = {
    announce: (next) => {
      heard.push({ ...next(), host: '127.0.0.1' });
      return Promise.resolve(() => Promise.resolve());
    },
    browse: (seen) => {
      heard.forEach(seen);
      return Promise.resolve(() => undefined);
    },
  };

  const serve = async (): Promise<void> => {
    server = await desk.serve('serve', '--lan', '--listen', HERE);
  };
  const stop = async (): Promise<void> => {
    await server?.stop();
    server = null;
  };

  it('leads to a device in it', async () => {
    reach(() => ({}));
    await expectFollowed(lap, [
      ['remote remove origin'],
      () => reach(forbidden),
      [
        'sync --lan',
        'unreachable',
        /in a systemd unit, add AF_NETLINK to RestrictAddressFamilies/,
        () => {
          Object.assign(network, connected);
          return serve();
        },
      ],
      stop,
      () => {
        heard = [];
        Object.assign(network, real);
        reach(() => ({}));
      },
      [
        'sync --lan',
        'unreachable',
        /check the network, and that other programs share UDP port 5353/,
        () => {
          Object.assign(network, connected);
          return serve();
        },
      ],
      stop,
      ['sync --lan', /is wn serve --lan running there, in the same network\?/, serve],
      stop,
      () => void (heard = []),
      ['sync --lan', 'unreachable', /is wn serve --lan running on another device/, serve],
      stop,
    ]);
    await expectFollowed(desk, [
      [
        'serve --lan --listen 127.0.0.1:0',
        'usage',
        /give --listen an address of a network, or :PORT/,
        async () => {
          await serve();
          return DONE;
        },
      ],
    ]);
  });
});
