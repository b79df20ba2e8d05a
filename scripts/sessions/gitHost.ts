/** Stands in for the Git host that a page names: a server on one of the page's machines. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { selfSigned } from '../../test/support/authority.js';
import { gitServer } from '../../test/support/gitserver.js';
import type { Machines } from './machines.js';

export const GIT_HOST = 'github.com';
/** They exist, and are empty. */
const REPOSITORIES = ['me/notes-sync.git', 'me/numbers-sync.git', 'me/app.git'];

export const needsGitHost = (page: string): boolean => page.includes(`https://${GIT_HOST}/me/`);

/** Returns the variables with which programs trust the server's certificate. */
export async function startGitHost(machines: Machines): Promise<Record<string, string>> {
  const [command, ...args] = machines.launchers[GIT_HOST]!;
  const program = [
    process.execPath,
    '--import',
    import.meta.resolve('../typescript.mjs'),
    import.meta.filename,
  ];
  const child = spawn(command!, [...args, ...program, machines.folder], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  await Promise.race([once(child.stdout, 'data'), once(child, 'exit')]);
  if (child.exitCode !== null) throw new Error('the Git host doesn’t start');
  const file = join(machines.folder, 'git.pem');
  return { NODE_EXTRA_CA_CERTS: file, GIT_SSL_CAINFO: file };
}

if (process.argv[1] === import.meta.filename) {
  const [folder = ''] = process.argv.slice(2);
  const certificate = selfSigned({ names: [GIT_HOST] });
  writeFileSync(join(folder, 'git.pem'), certificate.cert);
  const server = await gitServer(join(folder, 'repositories'), { certificate });
  for (const name of REPOSITORIES) server.create(name);
  createServer((client) => {
    const inner = connect(Number(new URL(server.url).port), '127.0.0.1');
    for (const socket of [client, inner]) socket.on('error', () => client.destroy());
    client.pipe(inner).pipe(client);
  }).listen(443, () => console.log('ready'));
}
