/** Each socket here is the test's own, and lies in the test's own network and mount namespaces. */
import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { connect, createServer } from 'node:net';
import type { Context } from '../../../src/app/workspace/context.js';
import { createSandbox } from '../../../src/jobs/worker/sandbox.js';
import { finished } from '../../support/program.js';
import { describeInNamespace } from '../support/describeInNamespace.js';

const ROOT = '/srv/notes';
/** Stands for the folders of the system, which a command sees with each kernel. */
const SYSTEM = '/usr/local/src';
const PLACES = ['/run', '/var/tmp', '/srv', SYSTEM, ROOT, `${ROOT}/.wn`];

/** `socket_at` takes `stream:PATH` or `datagram:PATH`. A path that begins with `@` is abstract. */
const SOCKETS = String.raw`
  use Socket; $| = 1;
  sub socket_at {
    my ($type, $path) = split /:/, $_[0];
    socket(my $socket, AF_UNIX, $type eq 'stream' ? SOCK_STREAM : SOCK_DGRAM, 0) or die $!;
    ($socket, pack_sockaddr_un($path =~ s/^@/\0/r));
  }
  sub serve { my ($s, $at) = socket_at($_[0]); bind($s, $at) or die "$_[0]: $!"; listen($s, 9); $s }
  sub reaches { my ($s, $at) = socket_at($_[0]); /^stream/ ? connect($s, $at) : send($s, 'x', 0, $at) }
`;
const SERVE = 'my @open = map { serve($_) } @ARGV;';
const WAIT = 'print "ready\n"; <STDIN>;';
const CALL = 'print "$_\n" for grep { reaches($_) } @ARGV;';

const perl = (code: string, args: readonly string[]) => ['perl', '-e', SOCKETS + code, ...args];
const socketsAt = (...names: string[]) =>
  names.flatMap((name) => [`stream:${name}.s`, `datagram:${name}.d`]);
const mount = (...args: string[]) => execFileSync('mount', args);

function start([program, ...args]: readonly string[]) {
  return spawn(program!, args);
}

async function linesOf(child: ReturnType<typeof spawn>) {
  const { status, stdout, stderr } = await finished(child);
  assert.deepEqual({ status, stderr }, { status: 0, stderr: '' });
  return stdout.split('\n').slice(0, -1);
}

describeInNamespace('the sockets of a confined command', () => {
  const { stdout } = spawnSync('perl', ['-e', 'print syscall(444, 0, 0, 1)']);
  const ownVersion = Math.max(0, Number(String(stdout)));
  const stops: (() => unknown)[] = [];

  /** Opens sockets on the host, and checks that a command without a sandbox reaches them. */
  async function serve(sockets: readonly string[]) {
    const server = start(perl(SERVE + WAIT, sockets));
    stops.push(() => (server.kill(), once(server, 'exit')));
    await once(server.stdout, 'data');
    assert.deepEqual(await linesOf(start(perl(CALL, sockets))), sockets);
  }

  // `ip netns exec` has given this process mounts of its own.
  beforeEach(() => {
    for (const folder of ['/run', '/var/tmp', '/srv', SYSTEM]) mount('-t', 'tmpfs', 'none', folder);
    fs.mkdirSync(`${ROOT}/.wn`, { recursive: true });
  });

  afterEach(async () => {
    for (const stop of stops.splice(0)) await stop();
  });

  for (const landlockVersion of [9, 6, 0].filter((version) => version <= ownVersion))
    describe(`with version ${landlockVersion} of Landlock`, () => {
      async function confined(command: readonly string[], network = false) {
        const context = { env: { HOME: '/none', WN_HOME: '/none' } } as unknown as Context;
        const location = { root: ROOT, data: `${ROOT}/.wn` };
        const options = landlockVersion === 9 ? { network } : { network, landlockVersion };
        return (await createSandbox(context, location, options)).wrap(command);
      }
      const run = async (command: readonly string[], network = false) =>
        linesOf(start(await confined(command, network)));

      it('include none of the host’s, in any folder', async () => {
        fs.symlinkSync(SYSTEM, '/run/link');
        const sockets = socketsAt(...PLACES.map((folder) => `${folder}/a b`), '/run/link/c');
        await serve(sockets);
        const names = [...sockets, ...socketsAt(`${SYSTEM}/c`)];
        for (const network of [false, true])
          assert.deepEqual(await run(perl(CALL, names), network), []);
      });

      it('include none that the host opens after the command has begun', async () => {
        // The manual names this limit of older kernels.
        const places = landlockVersion >= 9 ? PLACES : ['/run', '/var/tmp', '/srv'];
        const sockets = socketsAt(...places.map((folder) => `${folder}/late`));
        const command = start(await confined(perl(WAIT + CALL, sockets)));
        const lines = linesOf(command);
        await once(command.stdout, 'data');
        await serve(sockets);
        command.stdin.end();
        assert.deepEqual(await lines, ['ready']);
      });

      it('include no abstract one of the host', async () => {
        const sockets = socketsAt('@host');
        await serve(sockets);
        for (const network of landlockVersion >= 6 ? [false, true] : [false])
          assert.deepEqual(await run(perl(CALL, sockets), network), []);
      });

      it('include none that root uncovers', async () => {
        const sockets = socketsAt(`${SYSTEM}/a`);
        await serve(sockets);
        const unmount = 'system("umount \'" . s/.*://r . "\' 2>/dev/null") for @ARGV;';
        assert.deepEqual(await run(perl(unmount + CALL, sockets)), []);
      });

      it('include no connection that the worker has inherited', async () => {
        const server = createServer().listen('/run/agent');
        const connection = connect('/run/agent');
        stops.push(() => (connection.destroy(), server.close()));
        await once(connection, 'connect');
        const stdio = ['ignore', 'pipe', 'pipe', ...Array(37).fill('ignore'), connection];
        const list = ['sh', '-c', 'for p in /proc/[0-9]*; do [ ! -e $p/fd/40 ] || echo $p; done'];
        const [program, ...args] = await confined(list);
        assert.deepEqual(await linesOf(spawn(program!, args, { stdio })), []);
        const control = spawn('test', ['-S', '/proc/self/fd/40'], { stdio });
        assert.deepEqual(await linesOf(control), []);
      });

      it('work between its own processes', async () => {
        const inChild = `${SERVE} if (fork) { wait } else { ${CALL} }`;
        for (const network of [false, true]) {
          const sockets = socketsAt('/tmp/own', `${ROOT}/own-${network}`, '@own');
          assert.deepEqual(await run(perl(inChild, sockets), network), sockets);
        }
      });

      it('leave it free to move and link its files', async () => {
        const move = 'mkdir "a"; open F, ">f"; rename "f", "a/f" and link "a/f", "g" or die $!';
        await run(['perl', '-e', move]);
        assert.equal(fs.statSync(`${ROOT}/g`).nlink, 2);
      });

      for (const target of ['../run/resolve/stub.conf', '/var/run/resolve/stub.conf'])
        it(`resolve names if resolv.conf is a link to ${target}`, async () => {
          for (const name of ['upper', 'work', 'resolve']) fs.mkdirSync(`/run/${name}`);
          const layers = 'lowerdir=/etc,upperdir=/run/upper,workdir=/run/work';
          mount('-t', 'overlay', '-o', layers, 'none', '/etc');
          stops.push(() => execFileSync('umount', ['--lazy', '/etc']));
          fs.writeFileSync('/run/resolve/stub.conf', 'nameserver 127.0.0.53\n');
          fs.rmSync('/etc/resolv.conf', { force: true });
          fs.symlinkSync(target, '/etc/resolv.conf');
          const dns = createSocket('udp4').bind(53, '127.0.0.53');
          stops.push(() => dns.close());
          dns.on('message', (query, { port, address }) => {
            const header = Buffer.from('81800001000100000000', 'hex');
            const question = query.subarray(12, query.indexOf(0, 12) + 5);
            const answer = Buffer.from('c00c000100010000003c0004c0000207', 'hex');
            dns.send([query.subarray(0, 2), header, question, answer], port, address);
          });
          const lookUp = 'print inet_ntoa(inet_aton("shop.example")), "\n"';
          assert.deepEqual(await run(perl(lookUp, []), true), ['192.0.2.7']);
        });
    });
});
