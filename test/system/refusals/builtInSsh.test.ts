/** Hosts that `ssh2` doesn't know or that refuse it, and folders by SFTP. Hints lead to an exchange. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import ssh2, { type Server } from 'ssh2';
import { newSshKey } from '../../support/sshKey.js';
import { ROOT } from '../../support/program.js';
import { skip } from '../../support/skip.js';
import { expectFollowed } from '../../commands/followHints.js';
import { workspaceOfOne, type Machine } from '../../commands/machine.js';

const BIN = join(ROOT, 'bin/wn.js');
const SFTP_SERVER = ['openssh', 'ssh']
  .flatMap((name) => [`/usr/lib/${name}/sftp-server`, `/usr/libexec/${name}/sftp-server`])
  .concat('/usr/libexec/sftp-server')
  .find((file) => fs.existsSync(file));

interface Host {
  readonly server: Server;
  readonly port: number;
  /** Hangs up instead of running a command. */
  hangsUp: boolean;
}

/** Lets in whoever has this public key, and runs commands here. */
async function sshHost(hostKey: string, user: string, home: string): Promise<Host> {
  const allowed = ssh2.utils.parseKey(user);
  assert.ok(!(allowed instanceof Error));
  const server = new ssh2.Server({ hostKeys: [hostKey] }, (client) => {
    client.on('error', () => undefined);
    client.on('authentication', (login) => {
      const isKnown = login.method === 'publickey' && login.key.data.equals(allowed.getPublicSSH());
      if (isKnown) login.accept();
      else login.reject(['publickey']);
    });
    client.on('session', (accept) => {
      accept().on('exec', (take, _refuse, { command }) => {
        if (host.hangsUp) return void client.end();
        const channel = take();
        const child = spawn('sh', ['-c', command], { env: { ...process.env, WN_HOME: home } });
        channel.pipe(child.stdin).on('error', () => undefined);
        child.stdout.pipe(channel, { end: false });
        child.once('close', (status) => {
          channel.exit(status ?? 1);
          channel.end();
        });
      });
    });
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const host = { server, port: (server.address() as AddressInfo).port, hangsUp: false };
  return host;
}

describe('a hint on a host', function () {
  let desk: Machine;
  let dispose = (): void => undefined;
  beforeEach(async () => {
    ({ desk, dispose } = await workspaceOfOne({ 'a.md': 'one\n' }));
    desk.env['HOME'] = desk.root;
    fs.mkdirSync(join(desk.root, '.ssh'));
  });
  afterEach(() => dispose());

  it('leads in without an ssh program', async () => {
    const [own, user] = [newSshKey(), newSshKey()];
    const host = await sshHost(own.private, user.public, desk.home);
    const [known, key] = ['known_hosts', 'id_ed25519'].map((name) => join(desk.root, '.ssh', name));
    const writeKey = (): void => fs.writeFileSync(key!, user.private, { mode: 0o600 });
    // No program of that name is there.
    desk.env['PATH'] = join(desk.root, '.ssh');
    /** Adds the line that the hint shows. */
    const add = async (): Promise<void> => {
      const { failure } = await desk.run('sync', 'far');
      const [, line] = /add to ~\/\.ssh\/known_hosts: (.+)/.exec(failure?.hint ?? '') ?? [];
      assert.ok(line !== undefined, failure?.hint);
      fs.appendFileSync(known!, `${line}\n`);
    };
    const far = `ssh://ann@127.0.0.1:${host.port}${desk.root}/far`;
    try {
      await expectFollowed(desk, [
        ['clone . ../far'],
        [`remote add far ${far} --serve-command "${process.execPath} ${BIN}"`],
        writeKey,
        ['sync far', 'unreachable', /if that is its key, add to ~\/\.ssh\/known_hosts/, add],
        () => fs.rmSync(key!),
        ['sync far', 'unreachable', /or put it into ~\/\.ssh\/id_ed25519/, writeKey],
        () => {
          const [, other = ''] = newSshKey().public.split(' ');
          fs.writeFileSync(known!, `[127.0.0.1]:${host.port} ssh-ed25519 ${other}\n`);
        },
        [
          'sync far',
          'unreachable',
          /remove the old one from ~\/\.ssh\/known_hosts/,
          () => {
            fs.writeFileSync(known!, '');
            return add();
          },
        ],
        () => fs.appendFileSync(known!, `@revoked * ${own.public}\n`),
        [
          'sync far',
          'unreachable',
          /ask its owner/,
          () => {
            fs.writeFileSync(known!, '');
            return add();
          },
        ],
        () => void (host.hangsUp = true),
        ['sync far', 'unreachable', /run it again/, () => void (host.hangsUp = false)],
      ]);
    } finally {
      host.server.close();
    }
  });

  it('leads into a folder by SFTP', async function () {
    if (SFTP_SERVER === undefined) skip(this, 'no sftp-server here');
    const ssh = (desk.env['WN_SSH_COMMAND'] = join(desk.root, 'no-ssh'));
    const runs = (command: string) => (): void =>
      fs.writeFileSync(ssh, `#!/bin/sh\n${command}\n`, { mode: 0o755 });
    const serves = runs(`exec ${SFTP_SERVER}`);
    await expectFollowed(desk, [
      serves,
      [`remote add nas sftp://me@far:2222${desk.root}/nas`],
      [
        'sync nas',
        'unreachable',
        /make the folder: sftp -P 2222 me@far, then mkdir/,
        () => fs.mkdirSync(join(desk.root, 'nas')),
      ],
      ['set a.md k=1'],
      runs(`exec ${SFTP_SERVER} -R`),
      ['sync nas', /may this user read and write the folder there/, serves],
      runs('echo Welcome'),
      ['sync nas', /have it do so at a terminal only/, serves],
    ]);
  });
});
