/** Servers that don't start, or refuse a caller. Their hints lead to an answer. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { join } from 'node:path';
import type { Settled } from '../../src/consensus/ledger/ledgerIndex.js';
import { ROOT } from '../support/program.js';
import { removeFolder } from '../conform/tempdir.js';
import { seededRng } from '../sync/channels.js';
import { DONE, expectFollowed } from './followHints.js';
import { Machine, type Server } from './machine.js';
import { recoverable } from './recoverable.js';

const HERE = '127.0.0.1:0';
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

/** The group refuses all requests, as it does while other members change it. */
async function refusing(reason: 'joint' | 'member'): Promise<() => void> {
  const { ConsensusClient } = await import('../../src/app/group/client.js');
  const { settle } = ConsensusClient.prototype;
  const outcome = { outcome: 'rejected', reason, winner: null } as const;
  ConsensusClient.prototype.settle = (requests) =>
    Promise.resolve(requests.map(() => ({ index: 1, hlc: 0n, outcome }) as unknown as Settled));
  return () => {
    ConsensusClient.prototype.settle = settle;
  };
}

describe('a hint on servers', function () {
  this.timeout(60_000);
  let root: string;
  let desk: Machine;
  let lap: Machine;
  let servers: Server[] = [];

  beforeEach(async () => {
    ({ root, desk, lap } = await recoverable('write,strong'));
  });
  afterEach(async () => {
    for (const server of servers.reverse()) await server.stop();
    servers = [];
    removeFolder(root);
  });

  async function serve(...line: readonly string[]): Promise<string> {
    const server = await desk.serve(...line);
    servers.push(server);
    return server.address;
  }
  const serving =
    (...line: readonly string[]) =>
    async (): Promise<typeof DONE> => {
      await serve(...line);
      return DONE;
    };

  it('leads to a copy that answers', async () => {
    desk.write('photo.bin', PHOTO);
    await desk.ok('commit');
    const address = await serve('serve', '--listen', HERE);
    const [, port = ''] = /:(\d+)\//.exec(address) ?? [];
    const proxy = await cuttingProxy(Number(port), PHOTO.length / 2);
    const ticket = join(root, 'through');
    await desk.ok('invite', '--via', address.replace(port, `${proxy.port}`), '--out', ticket);
    const bob = new Machine(root, 'bob');
    try {
      await expectFollowed(bob, [['join through bob', '-C \\S+ pull']]);
    } finally {
      proxy.close();
    }
    assert(readFileSync(join(bob.folder, 'photo.bin')).equals(PHOTO));
    const elsewhere = address.replace(/\/\w+$/, `/${(await bob.ok('init', '../two')).workspace}`);
    await expectFollowed(desk, [
      ['serve --listen nonsense', 'usage', /give HOST:PORT/, serving('serve', '--listen', HERE)],
    ]);
    await expectFollowed(lap, [
      ['sync --follow', 'usage', /sync with it without --follow/, 'sync'],
      [`remote add served ${elsewhere}`],
      [
        'sync served',
        'unreachable',
        /change the address with: wn remote add/,
        () => lap.ok('remote', 'add', 'served', address),
      ],
      [
        `remote add any ${address.replace('127.0.0.1', '0.0.0.0')}`,
        'usage',
        /give the name or the IP address of the machine/,
        `remote add any ${address}`,
      ],
      ['remote remove any'],
    ]);
    const { failure } = await (await lap.serve('sync', '--follow')).stop();
    assert.deepEqual([failure?.code, failure?.hint], ['partly', 'to see why, run: wn sync']);
    await lap.ok('sync');
  });

  it('leads to a copy that ssh reaches', async () => {
    const ssh = (lap.env['WN_SSH_COMMAND'] = join(root, 'ssh'));
    const text = '#!/bin/sh\nwhile [ $# -gt 1 ]; do shift; done\nexec sh -c "$1"\n';
    writeFileSync(ssh, text, { mode: 0o755 });
    const program = `${process.execPath} ${join(ROOT, 'bin/wn.js')}`;
    const far = (path: string): readonly string[] => [
      'remote',
      'add',
      'far',
      `ssh://far${path}`,
      '--serve-command',
      program,
    ];
    await lap.ok(...far('/none'));
    await expectFollowed(lap, [
      [
        'sync far',
        /correct the path in the address: wn remote add NAME ADDRESS/,
        () => lap.ok(...far(desk.folder)),
      ],
    ]);
  });

  it('leads through a relay', async () => {
    const relay = await serve('relay', '--listen', HERE);
    const address = await serve('serve', '--relay', relay);
    await expectFollowed(desk, [
      [
        `relay --listen ${HERE}`,
        'busy',
        /give each its own: wn relay --root DIR/,
        serving('relay', '--listen', HERE, '--root', '../relay'),
      ],
    ]);
    await expectFollowed(lap, [
      [
        `-C .. clone ${address.replace(/\/\w+$/, '')} relayed`,
        'usage',
        /take the whole address, as wn serve --relay prints it/,
        `-C .. clone ${address} relayed`,
      ],
    ]);
  });

  it('leads to an anchor that decides', async () => {
    const folder = (name: string) => (): void => mkdirSync(join(root, name), { mode: 0o700 });
    const configure = (text: string): void => writeFileSync(join(root, 'second/anchor.json'), text);
    const owners = async (...machines: readonly Machine[]): Promise<void> => {
      const ids = await Promise.all(machines.map((machine) => machine.ok('id')));
      configure(JSON.stringify({ owners: ids.map(({ device }) => device) }));
      process.emit('SIGHUP', 'SIGHUP');
    };
    const line = ['anchor', '--listen', HERE, '--http', HERE, '--root'];
    let address = '';
    await expectFollowed(desk, [
      ['invite --act read --via /nowhere --out ../for-anchor'],
      [
        'anchor allow ../for-anchor --root ../anchor',
        'not_found',
        /make a new folder: mkdir -m 700 DIR/,
        folder('anchor'),
      ],
      serving(...line, '../anchor'),
      folder('second'),
      [
        `${line.join(' ')} ../anchor`,
        'busy',
        /or give another --root/,
        serving(...line, '../third'),
      ],
      () => configure('{"owner": []}'),
      [
        `${line.join(' ')} ../second`,
        'usage',
        /it can hold: address, owners, refuse/,
        async () => {
          await owners(new Machine(root, 'stranger'));
          address = await serve(...line, '../second');
          return DONE;
        },
      ],
    ]);
    await expectFollowed(desk, [
      [
        `anchors add ${address}`,
        'denied',
        /add this device \(wn id\) to owners in its anchor\.json/,
        () => owners(desk),
      ],
    ]);
    const other = await serve(...line, '../fourth');
    await expectFollowed(lap, [
      ['sync'],
      [
        `anchors add ${other}`,
        'denied',
        /ask another member: wn invite --act write,strong,admin,vote,delegate/,
        async () => {
          const [acts, file] = ['write,strong,admin,vote,delegate', join(root, 'for-lap')];
          await desk.ok('invite', '--act', acts, '--via', desk.folder, '--out', file);
          await lap.ok('join', file);
        },
      ],
      ['claim tasks/1.md'],
    ]);
    assert.equal((await lap.ok('anchors', 'status')).members.length, 2);
    const { device } = (await lap.ok('anchors', 'status')).members[1];
    const remove = `anchors remove ${device}`;
    let accept = await refusing('member');
    try {
      await expectFollowed(lap, [
        [remove, 'conflict', /see who votes: wn anchors status/, 'anchors status'],
        async () => {
          accept();
          accept = await refusing('joint');
        },
        [remove, 'conflict', /try again in a moment/, () => accept()],
      ]);
    } finally {
      accept();
    }
    assert.equal((await lap.ok('anchors', 'status')).members.length, 1);
  });
});
