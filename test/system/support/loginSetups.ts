/** The ways in which people log in at the host `server`, other than by a bare key. */
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Host } from './hosts.js';
import { SECRET } from './terminalUser.js';

/** `openssl passwd -6` of `SECRET`. */
const PASSWORD_HASH =
  '$6$tutorial$GcvJFpLnODSOOCtVEWWyPEfUC1mXKJzRrTNtm4fIELvlnp/zk83a0bJpnRqqu7GEZtWHCpiwZv8DWpY8oH9Jn/';

export function addSshSettings({ home }: Host, ...lines: readonly string[]): void {
  fs.appendFileSync(join(home, '.ssh/config'), `${lines.join('\n')}\n`, { mode: 0o600 });
}

export function protectSshKey({ home }: Host): void {
  const key = join(home, '.ssh/id_ed25519');
  execFileSync('ssh-keygen', ['-q', '-p', '-a', '1', '-N', SECRET, '-f', key], { stdio: 'ignore' });
}

/** The account has a name of its own, because sshd would find root's password in the machine's files. */
export function requirePassword(server: Host, clients: readonly Host[]): void {
  const account = `me:${PASSWORD_HASH}:0:0::${server.home}:/bin/bash\n`;
  fs.appendFileSync(join(server.home, '../etc/passwd'), account);
  fs.writeFileSync(join(server.home, '.ssh/authorized_keys'), '');
  for (const client of clients) addSshSettings(client, 'Host server', 'User me');
}

/** Afterwards only `gate` knows the name under which the clients reach the server. */
export function requireJumpHost(gate: Host, server: Host, clients: readonly Host[]) {
  fs.appendFileSync(join(gate.home, '../etc/hosts'), `${server.node.address} inner\n`);
  for (const client of clients)
    addSshSettings(client, 'Host server', 'HostName inner', 'ProxyJump gate');
}
