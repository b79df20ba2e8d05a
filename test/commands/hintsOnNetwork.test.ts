/** Remotes that can't be reached, or refuse. Their hints lead to an exchange that works. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { STORED_FILE_BYTES_MAX } from '../../src/core/limits.js';
import { ROOT, startWn } from '../support/program.js';
import { Bucket } from '../support/bucket.js';
import { gitServer, gitUser, whyNoGitServer } from '../support/gitserver.js';
import { httpProxy } from '../support/httpproxy.js';
import { skip } from '../support/skip.js';
import { expectFollowed, type Row } from './followHints.js';
import { Machine, workspaceOfOne } from './machine.js';

const FILES = { 'a.md': 'one\n' };
const BIN = join(ROOT, 'bin/wn.js');

/** A row without a network of the user's: neither proxy nor keys of this machine. */
async function alone(work: (desk: Machine) => Promise<void>): Promise<void> {
  const { desk, dispose } = await workspaceOfOne(FILES);
  desk.env['HOME'] = desk.root;
  desk.env['PATH'] = process.env['PATH'] ?? '';
  desk.env['WN_SSH_COMMAND'] = join(desk.root, 'no-ssh');
  try {
    await work(desk);
  } finally {
    dispose();
  }
}

/** A program in the place of `ssh`: runs the command for the host here. */
const ssh =
  (before = '') =>
  ({ root }: Machine): void => {
    const text = `#!/bin/sh\n${before}\nwhile [ $# -gt 1 ]; do shift; done\nexec sh -c "$1"\n`;
    fs.writeFileSync(join(root, 'no-ssh'), text, { mode: 0o755 });
  };

describe('a hint on the network', function () {
  this.timeout(20_000);

  it('leads from an address where nothing answers to the right one', () =>
    alone(async (desk) => {
      const bucket = await Bucket.open();
      // Bound, but it doesn't listen: nobody else can get this port meanwhile.
      const holder = connect(Number(bucket.address.split(':').at(-1)), '127.0.0.1');
      await once(holder, 'connect');
      Object.assign(desk.env, { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' });
      try {
        await expectFollowed(desk, [
          [`remote add bucket ${bucket.address.replace(/\d+$/, String(holder.localPort))}`],
          [
            'sync',
            /is the address right/,
            () => desk.ok('remote', 'add', 'bucket', bucket.address),
          ],
        ]);
      } finally {
        holder.destroy();
        bucket.close();
      }
    }));

  it('leads into a bucket', async () => {
    const bucket = await Bucket.open();
    const refusal =
      (status: number, code: string, headers = {}) =>
      () => {
        bucket.refuse = (response) =>
          response.writeHead(status, headers).end(`<Error><Code>${code}</Code></Error>`);
      };
    const accept = (): void => void (bucket.refuse = null);
    const proxy = await httpProxy({ status: 403 });
    const through = (url: string) => () => void (process.env['http_proxy'] = url);
    const exempt = (): void => void (process.env['no_proxy'] = '127.0.0.1');
    const proxied = (): void => void delete process.env['no_proxy'];
    try {
      await alone((desk) =>
        expectFollowed(desk, [
          [`remote add bucket ${bucket.address}`],
          () => desk.write('../.aws/config', '[default]\ncredential_process = /bin/false\n'),
          [
            'sync',
            /correct ~\/\.aws\/config/,
            () => {
              const keys = 'aws_access_key_id = id\naws_secret_access_key = secret\n';
              desk.write('../.aws/config', `[default]\n${keys}`);
            },
          ],
          () => desk.remove('../.aws'),
          [
            'sync',
            /set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY/,
            () => {
              desk.env['AWS_ACCESS_KEY_ID'] = 'id';
              desk.env['AWS_SECRET_ACCESS_KEY'] = 'secret';
            },
          ],
          refusal(404, 'NoSuchBucket'),
          ['sync', /aws s3 mb s3:\/\/notes/, accept],
          refusal(403, 'RequestTimeTooSkewed'),
          ['sync', /set the clock/, accept],
          refusal(400, 'Odd'),
          ['sync', /run the same command again/, accept],
          () => {
            const large = Buffer.alloc(STORED_FILE_BYTES_MAX + 1);
            bucket.refuse = (response) => response.end(large);
          },
          ['sync', /is the address that of a storage of wn\?/, accept],
          refusal(503, 'SlowDown'),
          ['sync', /again in a few minutes/, accept],
          refusal(503, 'SlowDown', { 'Retry-After': 90 }),
          ['sync', /again after that time/, accept],
          () => void (bucket.refuse = (response) => response.destroy()),
          ['sync', /run the same command again/, accept],
          refusal(403, 'AccessDenied'),
          ['sync', /they need s3:ListBucket/, accept],
          refusal(403, 'AccessDenied'),
          () => desk.run('sync'),
          [
            'schedule run',
            /to try now: wn sync bucket/,
            () => {
              accept();
              return 'sync bucket';
            },
          ],
          proxied,
          through('http://[::'),
          ['sync', /as in HTTPS_PROXY=/, through('')],
          through(`socks5://127.0.0.1:${proxy.port}`),
          ['sync', /NO_PROXY=127\.0\.0\.1/, exempt],
          proxied,
          through(`http://127.0.0.1:${proxy.port}`),
          ['sync', /check HTTPS_PROXY and HTTP_PROXY; .*NO_PROXY=127\.0\.0\.1/, exempt],
        ]),
      );
    } finally {
      delete process.env['http_proxy'];
      delete process.env['no_proxy'];
      proxy.close();
      bucket.close();
    }
  });

  it('leads into a Git repository', async function () {
    const why = whyNoGitServer();
    if (why !== null) skip(this, why);
    await alone(async (desk) => {
      let status: number | null = null;
      let body = '';
      const server = await gitServer(join(desk.root, 'server'), {
        login: 'ann:s3cret',
        instead: (_request, response) => {
          if (status !== null) response.writeHead(status).end(body);
          return status !== null;
        },
      });
      const answer =
        (wanted: number | null, text = '') =>
        (): void => {
          [status, body] = [wanted, text];
        };
      const url = server.create('notes.git');
      const folder = join(desk.root, 'server/ssh.git');
      const init = ['init', '--quiet', '--bare'];
      execFileSync('git', [...init, folder]);
      desk.env['GIT_CONFIG_NOSYSTEM'] = '1';
      try {
        await expectFollowed(desk, [
          [`remote add ssh git@far:${folder}`],
          ['sync', /install OpenSSH, or name another program in WN_SSH_COMMAND/, ssh()],
          () => fs.renameSync(folder, `${folder}-away`),
          ['sync', /is the path right/, () => fs.renameSync(`${folder}-away`, folder)],
          () => execFileSync('git', [...init, '--object-format=sha256', `${folder}-256`]),
          [`remote add new git@far:${folder}-256`],
          [
            'sync new',
            'invalid',
            /make a repository with the usual format \(git init --bare\)/,
            () => {
              fs.rmSync(`${folder}-256`, { recursive: true });
              execFileSync('git', [...init, `${folder}-256`]);
            },
          ],
          ['remote remove new'],
          ['remote remove ssh'],
          [`remote add git ${url}`],
          [
            'sync',
            /log in once with git ls-remote/,
            () => void Object.assign(desk.env, gitUser(desk.root, server.url)),
          ],
          answer(403),
          ['sync', /give its access token the right to read and write/, answer(null)],
          answer(404),
          ['sync', /make an empty one there/, answer(null)],
          answer(413),
          ['sync', /accept larger requests/, answer(null)],
          answer(500),
          ['sync', /copy the repository’s address/, answer(null)],
          answer(200),
          ['sync', /run the same command again/, answer(null)],
          answer(200, '<!DOCTYPE html>'),
          ['sync', /copy the repository’s address/, answer(null)],
          (machine) => machine.write('b.md', 'two\n'),
          ['commit'],
          () => {
            fs.writeFileSync(
              join(desk.root, 'server/notes.git/hooks/pre-receive'),
              '#!/bin/sh\nexit 1\n',
              { mode: 0o755 },
            );
          },
          [
            'sync',
            /allow pushes to branches wn/,
            () => fs.rmSync(join(desk.root, 'server/notes.git/hooks/pre-receive')),
          ],
        ]);
      } finally {
        await server.close();
      }
    });
  });

  it('leads to a host that ssh reaches, and to a folder', () =>
    alone((desk) =>
      expectFollowed(desk, [
        ['clone . ../far'],
        ['set a.md k=1'],
        [`remote add far ssh://far${desk.root}/far`],
        [
          'sync',
          /name another program in WN_SSH_COMMAND/,
          (machine) => {
            ssh()(machine);
            return `remote add far ssh://far${desk.root}/far --serve-command "${process.execPath} ${BIN}"`;
          },
        ],
        ['remote add other ssh://far/none --serve-command /none/wn'],
        ['sync other', /--serve-command \/path\/to\/wn/, 'sync far'],
        ({ root }) => fs.chmodSync(join(root, 'no-ssh'), 0o644),
        [
          'sync far',
          /correct WN_SSH_COMMAND/,
          ({ root }) => fs.chmodSync(join(root, 'no-ssh'), 0o755),
        ],
        ssh('echo "ssh: connect to host far port 22: Connection refused" >&2; exit 255'),
        ['sync far', /try by hand: ssh/, ssh()],
        ssh('echo Welcome; exit 0'),
        ['sync far', /have it do so at a terminal only/, ssh()],
        ({ root, env }) => {
          fs.symlinkSync('no-ssh', join(root, 'ssh'));
          Object.assign(env, { WN_SSH_COMMAND: join(root, 'ssh'), SSH_ASKPASS: '/bin/false' });
        },
        // Ends as wn ends an ssh whose question nobody answers.
        ssh('[ -e "$HOME/loaded" ] || kill $$'),
        ['sync far', /load the key into an agent/, (machine) => machine.write('../loaded', '')],
        ['remote remove far'],
        ['remote remove other'],
        ({ root }) => fs.mkdirSync(join(root, 'disk')),
        ['remote add drive file:../disk/notes'],
        ['sync drive'],
        ({ root }) => fs.renameSync(join(root, 'disk'), join(root, 'away')),
        [
          'sync drive',
          /plug in or mount its disk/,
          ({ root }) => fs.renameSync(join(root, 'away'), join(root, 'disk')),
        ],
      ] satisfies readonly Row[]),
    ));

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
      // Bound, but it doesn't listen: nobody else can get this port meanwhile.
      const holder = connect(port, '127.0.0.1');
      await once(holder, 'connect');
      const free = holder.localPort ?? 0;
      let server: ReturnType<typeof startWn> | undefined;
      let address = '';
      const serve = async (): Promise<void> => {
        holder.destroy();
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
      const { showId } = await import('../../src/core/model/ids.js');
      const at = (on: number): string => `wn://${key}@127.0.0.1:${on}/${showId(workspace)}`;
      try {
        await expectFollowed(desk, [
          [
            'remote add served wn://nonsense',
            /copy the whole address/,
            `remote add served ${at(free)}`,
          ],
          ['sync', /does wn serve run there/, serve],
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
        holder.destroy();
        other.close();
        for (const call of calls) call.destroy();
        server?.kill('SIGKILL');
      }
    }));
});
