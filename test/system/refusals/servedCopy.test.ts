/** At the address of a copy, nothing answers, another program does, or the connection breaks. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { showId } from '../../../src/core/model/ids.js';
import { SYNC_VERSIONS } from '../../../src/sync/session/frames.js';
import { expectFollowed } from '../../commands/followHints.js';
import { Machine, workspaceOfTwo } from '../../commands/machine.js';
import { startWn } from '../../support/program.js';
import { seededRng } from '../../sync/channels.js';
import { freePort } from '../support/freePort.js';
import { alone, BIN, ssh } from './alone.js';

const PHOTO = seededRng(5).bytes(1_000_000);

/** Passes calls on to a port, and cuts the first one off after `bytesMax`. */
async function cuttingProxy(port: number, bytesMax: number) {
  const sockets = new Set<Socket>();
  let left = bytesMax;
  const server = createServer((near) => {
    const far = connect(port, '127.0.0.1');
    for (const socket of [near, far]) sockets.add(socket.on('error', () => undefined));
    near.on('close', () => far.destroy()).pipe(far);
    far.on('close', () => near.destroy());
    far.on('data', (bytes) => {
      left -= bytes.length;
      if (left > 0) near.write(bytes);
      else near.destroy();
      if (left <= 0) left = Infinity;
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const close = (): void => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  return { port: (server.address() as AddressInfo).port, close };
}

describe('a hint on a served copy', () => {
  it('leads to a device that serves', () =>
    alone(async (desk) => {
      await desk.ok('clone', '.', '../served');
      let greeting: string | null = null;
      const calls = new Set<Socket>();
      const other = createServer((socket) => {
        calls.add(socket.on('error', () => undefined));
        if (greeting === null) socket.destroy();
        else socket.end(greeting);
      }).listen(0, '127.0.0.1');
      await once(other, 'listening');
      const { port } = other.address() as AddressInfo;
      const free = await freePort();
      let server: ReturnType<typeof startWn> | undefined;
      let address = '';
      const serve = async (): Promise<void> => {
        const line = [
          '-C',
          join(desk.root, 'served'),
          '--json',
          'serve',
          '--listen',
          `127.0.0.1:${free}`,
        ];
        server = startWn(line, { env: { WN_HOME: desk.home } });
        const [text] = await once(createInterface({ input: server.stdout }), 'line');
        address = JSON.parse(String(text)).address;
      };
      /** Gives a remote another address. Returns the command that uses it. */
      const again = async (name: string, ...given: string[]): Promise<string> => {
        await desk.ok('remote', 'add', name, ...given);
        return `sync ${name}`;
      };
      const keyOf = async (machine: Machine): Promise<string> =>
        String((await machine.ok('id')).device).replace('did:key:', '');
      const [key, stranger] = [await keyOf(desk), await keyOf(new Machine(desk.root, 'stranger'))];
      const { workspace } = JSON.parse(desk.read('.wn/config'));
      const at = (on: number): string => `wn://${key}@127.0.0.1:${on}/${showId(workspace)}`;
      try {
        await expectFollowed(desk, [
          [
            'remote add served wn://nonsense',
            /copy the whole address/,
            `remote add served ${at(free)}`,
          ],
          ['sync', /does wn serve or wn anchor run there/, serve],
          [`remote add stranger ${at(free).replace(key, stranger)}`],
          ['sync stranger', /ask for the new address/, () => again('stranger', address)],
          () => void (greeting = 'SSH-2.0-OpenSSH_9.9\r\n'),
          [`remote add wrong ${at(port)}`],
          [
            'sync wrong',
            /begins with ssh:\/\//,
            () => {
              ssh()(desk);
              return again(
                'wrong',
                `ssh://far${desk.root}/served`,
                '--serve-command',
                `${process.execPath} ${BIN}`,
              );
            },
          ],
          [`remote add wrong ${at(port)}`],
          () => void (greeting = 'HTTP/1.1 400 Bad Request\r\n\r\n'),
          ['sync wrong', /check the host and the port/, () => again('wrong', address)],
          [`remote add quiet ${at(port)}`],
          () => void (greeting = null),
          ['sync quiet', /try again later/, () => again('quiet', address)],
        ]);
      } finally {
        other.close();
        for (const call of calls) call.destroy();
        server?.kill('SIGKILL');
      }
    }));

  it('leads to the rest of a first copy whose connection broke', () =>
    alone(async (desk) => {
      desk.write('photo.bin', PHOTO);
      await desk.ok('commit');
      const { address, stop } = await desk.serve('serve', '--listen', '127.0.0.1:0');
      const [, port = ''] = /:(\d+)\//.exec(address) ?? [];
      const proxy = await cuttingProxy(Number(port), PHOTO.length / 2);
      const bob = new Machine(desk.root, 'bob');
      try {
        const via = address.replace(`:${port}/`, `:${proxy.port}/`);
        await desk.ok('invite', '--via', via, '--out', '../ticket');
        await expectFollowed(bob, [['join ticket bob', '-C \\S+ pull']]);
      } finally {
        proxy.close();
        await stop();
      }
      assert(readFileSync(join(bob.folder, 'photo.bin')).equals(PHOTO));
    }));

  it('leads to an exchange once both sides are up to date', async () => {
    const { desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'one\n' });
    const all = [...SYNC_VERSIONS];
    /** This process has a wn that speaks only these versions. */
    const speak = (versions: readonly number[]) => (): void => {
      (SYNC_VERSIONS as number[]).splice(0, SYNC_VERSIONS.length, ...versions);
    };
    const update = speak(all);
    const line = ['-C', desk.folder, '--json', 'serve', '--listen', '127.0.0.1:0'];
    const server = startWn(line, { env: { WN_HOME: desk.home } });
    try {
      const [ready] = await once(createInterface({ input: server.stdout }), 'line');
      await expectFollowed(lap, [
        [`remote add served ${JSON.parse(String(ready)).address}`],
        speak([99]),
        ['sync served', /update wn there/, update],
        speak([8]),
        ['sync served', /update wn on the side that has the older one/, update],
      ]);
    } finally {
      update();
      server.kill('SIGKILL');
      dispose();
    }
  });
});
