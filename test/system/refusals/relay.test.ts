/** A relay, or the way to it, that fails. The hints lead to an exchange through it. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { join } from 'node:path';
import { expectFollowed } from '../../commands/followHints.js';
import { workspaceOfTwo, type Machine, type Server } from '../../commands/machine.js';

const HERE = '127.0.0.1:0';
/** The first byte of a TLS handshake. */
const HANDSHAKE = 0x16;

/** What stands between a device and the relay. */
type Between =
  | 'nothing'
  | 'a program that hangs up'
  | 'a web server'
  | 'a break of the pipe'
  | 'a break on the way'
  | 'silence';

const PHOTO = randomBytes(300_000);

/** Passes calls on to the relay on `port`, as far as what stands between lets it. */
async function way(port: number) {
  const sockets = new Set<Socket>();
  const server = createServer((near) => {
    sockets.add(near.on('error', () => undefined));
    if (to.between === 'a program that hangs up') return void near.destroy();
    if (to.between === 'silence') return;
    if (to.between === 'a web server') {
      near.once('data', () => near.end('HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n'));
      return;
    }
    const far = connect(port, '127.0.0.1');
    sockets.add(far.on('error', () => undefined));
    near.on('close', () => far.destroy()).pipe(far);
    far.on('close', () => near.destroy());
    let size = 0;
    far.on('data', (bytes) => {
      size += bytes.byteLength;
      const isCut =
        (to.between === 'a break of the pipe' && bytes[0] === HANDSHAKE) ||
        (to.between === 'a break on the way' && size > PHOTO.byteLength / 2);
      if (isCut) near.destroy();
      else near.write(bytes);
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const to = {
    between: 'nothing' as Between,
    port: (server.address() as AddressInfo).port,
    close: () => {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
  return to;
}

describe('a hint on a relay', function () {
  let desk: Machine;
  let lap: Machine;
  let dispose = (): void => undefined;
  const servers: Server[] = [];
  beforeEach(async () => {
    ({ desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'one\n' }));
  });
  afterEach(async () => {
    for (const server of servers.splice(0).reverse()) await server.stop();
    dispose();
  });

  async function serve(...line: readonly string[]): Promise<Server> {
    const server = await desk.serve(...line);
    servers.push(server);
    return server;
  }

  it('leads through it', async () => {
    const relay = (await serve('relay', '--listen', HERE, '--root', '../relay')).address;
    const port = Number(/:(\d+)$/.exec(relay)?.[1]);
    const to = await way(port);
    const device = (await serve('serve', '--relay', relay)).address;
    const through = device.replace(`:${port}`, `:${to.port}`);
    const between = (what: Between) => (): void => void (to.between = what);
    const clear = between('nothing');
    try {
      await expectFollowed(lap, [
        [
          `-C .. clone ${device.replace(/\/\w+$/, '')} relayed`,
          'usage',
          /take the whole address, as wn serve --relay prints it/,
          `-C .. clone ${device} relayed`,
        ],
        ['remote remove origin'],
        [`remote add desk ${through}`],
        between('silence'),
        ['sync', 'unreachable', /does wn relay run there\?/, clear],
        between('a program that hangs up'),
        ['sync', 'unreachable', /try again, the next sync goes on where this one ended/, clear],
        between('a web server'),
        ['sync', 'unreachable', /check the host and the port in its address/, clear],
        between('a break of the pipe'),
        ['sync', 'unreachable', /try again, and check the address if it stays so/, clear],
        () => desk.write('photo.bin', PHOTO),
        () => desk.ok('commit'),
        between('a break on the way'),
        ['sync', 'unreachable', /to continue, run the command again/, clear],
        [`remote add desk ${through.replace('wn+relay:', 'wn+relay+ws:')}`],
        between('a web server'),
        ['sync', 'unreachable', /is \/wn passed on to it/, clear],
        () => servers.pop()?.stop(),
        [
          'pull',
          'unreachable',
          /nothing is lost; try again later/,
          async () => {
            await serve('serve', '--relay', relay);
          },
        ],
      ]);
    } finally {
      to.close();
    }
    assert.ok(readFileSync(join(lap.folder, 'photo.bin')).equals(PHOTO));
  });
});
