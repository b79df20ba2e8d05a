/** A Git server that has moved, refuses, or sends something else than was asked. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { join } from 'node:path';
import { gitServer, whyNoGitServer } from '../../support/gitserver.js';
import { skip } from '../../support/skip.js';
import { expectFollowed } from '../../commands/followHints.js';
import { workspaceOfTwo, type Machine } from '../../commands/machine.js';

/** A pack of this many objects. */
function pack(count: number, objects: readonly number[]): Buffer {
  const head = Buffer.from('PACK\0\0\0\x02\0\0\0\0', 'latin1');
  head.writeUInt32BE(count, 8);
  const content = Buffer.concat([head, Buffer.from(objects)]);
  return Buffer.concat([content, createHash('sha1').update(content).digest()]);
}

/** The head of a file of 2 ** 40 bytes. */
const HUGE = [0xb0, 0x80, 0x80, 0x80, 0x80, 0x80, 0x02];

type Fault = (request: IncomingMessage, response: ServerResponse) => boolean;

const sends =
  (answer: Buffer): Fault =>
  ({ method }, response) => {
    if (method === 'POST') response.end(Buffer.concat([Buffer.from('0008NAK\n'), answer]));
    return method === 'POST';
  };

describe('a hint on a Git server', function () {
  it('leads to a server that answers', async function () {
    const why = whyNoGitServer();
    if (why !== null) skip(this, why);
    const { desk, lap, dispose } = await workspaceOfTwo({ 'a.md': 'one\n' });
    let fault: Fault | null = null;
    const server = await gitServer(join(desk.root, 'server'), {
      instead: (request, response) => fault?.(request, response) === true,
    });
    const url = server.create('notes.git');
    const moved = url.replace('127.0.0.1', 'localhost');
    let changes = 0;
    /** The server has something new, and fails in this way. */
    const failing = (how: Fault) => async (): Promise<void> => {
      fault = null;
      await desk.ok('set', 'a.md', `k=${(changes += 1)}`);
      await desk.ok('sync', 'git');
      fault = how;
    };
    const mended = (): void => void (fault = null);
    const again = /run the same command again, or run git fsck on the server/;
    for (const machine of [desk, lap]) machine.env['GIT_CONFIG_NOSYSTEM'] = '1';
    const add = (machine: Machine, to: string) => machine.ok('remote', 'add', 'git', to);
    try {
      await add(desk, url);
      await add(lap, url);
      await expectFollowed(lap, [
        failing(({ url: path = '', headers }, response) => {
          const isOld = headers.host?.startsWith('127.') === true;
          if (isOld) response.writeHead(301, { Location: moved + path.slice(10) }).end();
          return isOld;
        }),
        [
          'sync git',
          'unreachable',
          /if you trust that address, add it as the remote instead/,
          () => add(lap, moved),
        ],
        failing((_request, response) => {
          response.end('0017ERR closed today\n0000');
          return true;
        }),
        ['sync git', 'unreachable', /see what it says/, mended],
        failing(sends(Buffer.from('PACK and nothing more'))),
        ['sync git', 'invalid', again, mended],
        failing(sends(pack(0, []))),
        ['sync git', 'invalid', again, mended],
        failing(sends(pack(1, HUGE))),
        ['sync git', 'too_large', /remove it from the branches wn/, mended],
      ]);
      assert.match(lap.read('a.md'), new RegExp(`^k: ${changes}$`, 'm'));
    } finally {
      await server.close();
      dispose();
    }
  });
});
