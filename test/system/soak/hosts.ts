/**
 * One short session on each kind of host that this machine can provide: disks behind FUSE, gVisor,
 * a user without an account, and the builds of Node.js that `OTHER_NODES` names. Needs root.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Device, discard, scratch } from '../../support/device.js';
import { fromOpenCopy } from '../../support/program.js';
import { Sshd } from '../support/sshd.js';
import { copyNode } from './copyNode.js';

const run = (line: string, cwd: string): unknown =>
  execFileSync('bash', ['-ec', line], { cwd, stdio: 'ignore' });

/** Each line mounts `disk` in the foreground, and shows the same files when it runs again. */
const MOUNTS = {
  mergerfs: 'mkdir -p a b; mergerfs -f -o minfreespace=1M,category.create=rand $PWD/a:$PWD/b disk',
  'fuse-overlayfs': 'mkdir -p l u w; fuse-overlayfs -f -o lowerdir=l,upperdir=u,workdir=w disk',
  bindfs: 'mkdir -p a; bindfs -f $PWD/a disk',
  unionfs: 'mkdir -p a; unionfs -f -o cow $PWD/a=RW disk',
  'ntfs-3g': '[ -f a ] || { truncate -s 64M a; mkntfs -FfQ a; }; ntfs-3g -o no_detach a disk',
  gocryptfs:
    'echo x >p; mkdir a && gocryptfs -init -scryptn 10 -passfile p a; gocryptfs -fg -passfile p a disk',
  sshfs:
    'mkdir -p a; mkfifo in out; /usr/lib/openssh/sftp-server <in >out & sshfs -f -o passive :$PWD/a disk >in <out',
};

/** Commits, receives a sync, and draws numbers from several processes at once. */
async function work(desk: Device, peerRoot: string, isShared = true): Promise<void> {
  await desk.json(['init', '--no-recovery-key']);
  await desk.json(['commit', '-m', 'start']);
  const peer = desk.in(peerRoot);
  await desk.json(['clone', '.', peerRoot]);
  await peer.json(['mv', 'sub', 'moved']);
  await peer.json(['sync']);
  assert.equal(fs.readFileSync(join(desk.root, 'moved/b.md'), 'utf8'), 'b\n');
  const draw = (): Promise<unknown> => desk.json(['set', 'a.md', 'n++', '--strong']);
  if (isShared) await Promise.all([draw(), draw(), draw()]);
  else for (let n = 0; n < 3; n++) await draw();
}

/** The copy must still be the one that decides. */
async function workAgain(desk: Device): Promise<void> {
  await desk.json(['set', 'a.md', 'n++', '--strong']);
  assert.match(fs.readFileSync(join(desk.root, 'a.md'), 'utf8'), /n"?: 4$/m);
  await desk.json(['fsck']);
}

function deskIn(root: string, homes: string): Device {
  const desk = new Device(root, 'desk', homes);
  desk.write('a.md', 'a\n');
  desk.write('sub/b.md', 'b\n');
  return desk;
}

async function whileMounted(top: string, line: string, use: () => Promise<void>): Promise<void> {
  run('mkdir -p disk; rm -f in out', top);
  const driver = spawn('bash', ['-c', line], { cwd: top, stdio: 'ignore' });
  const ended = new Promise((resolve) => driver.once('exit', resolve));
  while (fs.statSync(join(top, 'disk')).dev === fs.statSync(top).dev) {
    assert.equal(driver.exitCode, null, `failed: ${line}`);
    await sleep(100);
  }
  try {
    await use();
  } finally {
    run('umount -l disk', top);
    await ended;
  }
}

async function onFuse(top: string, line: string): Promise<void> {
  const desk = new Device(join(top, 'disk/notes'), 'desk', top);
  await whileMounted(top, line, async () => {
    deskIn(desk.root, top);
    if (line === MOUNTS.sshfs) {
      const refusal = await desk.refuses(['init', '--no-recovery-key'], 11, 'busy');
      await desk.json(/wn (config \S+ \S+)/.exec(refusal)![1]!.split(' '));
    }
    await work(desk, join(top, 'peer'));
  });
  await whileMounted(top, line, async () => {
    run('ls -R disk; cp -a disk/notes disk/copy', top);
    await workAgain(desk);
    if (line === MOUNTS.sshfs) {
      const renamed = ['unshare', '-u', 'sh', '-c', 'hostname other; exec "$@"', '-'];
      await desk.startedBy(renamed).refuses(['set', 'a.md', 'k=1'], 11, 'busy');
    }
    await desk.in(join(top, 'disk/copy')).json(['set', 'a.md', 'n++', '--strong'], 13);
  });
}

/** Each command gets a new sandbox, and sandboxes don't see each other's locks. */
async function inGvisor(top: string): Promise<void> {
  const runsc = 'runsc --network=none --ignore-cgroups do -force-overlay=false'.split(' ');
  // runsc loses output that goes to a socket, and passes on few variables.
  const piped = ['bash', '-c', 'set -o pipefail; "$@" 2> >(cat >&2) | cat', '-'];
  const desk = deskIn(join(top, 'notes'), top);
  const inside = desk.startedBy([...piped, ...runsc, '/usr/bin/env', `WN_HOME=${desk.home}`]);
  await work(inside, join(top, 'peer'), false);
  await workAgain(inside);
}

async function onOtherNode(top: string, command: string): Promise<void> {
  const launcher = ['bash', '-c', `shift; exec ${command} "$@"`, '-'];
  const desk = deskIn(join(top, 'notes'), top).startedBy(launcher);
  await work(desk, join(top, 'peer'));
  await workAgain(desk);
}

const STRANGER = 54_321;

/** The temporary files vanish in between, as when a container is replaced. */
async function withoutAccount(top: string): Promise<void> {
  const sshd = await Sshd.start(join(top, 'sshd'), ['Subsystem sftp internal-sftp']);
  const desk = deskIn(join(top, 'notes'), top);
  // The real Node.js may be in a folder that only root can enter.
  copyNode(join(top, 'node'));
  fs.mkdirSync(join(top, 'home/.ssh'), { recursive: true });
  fs.copyFileSync(join(sshd.folder, 'user'), join(top, 'home/.ssh/id_ed25519'));
  fs.writeFileSync(join(top, 'home/.ssh/known_hosts'), sshd.knownHost);
  run(`mkdir tmp; chown -R ${STRANGER} . ; chmod 555 home; chown -R 0 sshd`, top);
  run('mkdir sshd/folder; git init --bare sshd/git', top);
  const as = (...variables: string[]): Device =>
    desk.startedBy([
      ...['setpriv', `--reuid=${STRANGER}`, `--regid=${STRANGER}`, '--clear-groups'],
      ...['env', '-i', 'PATH=/usr/bin:/bin', `TMPDIR=${top}/tmp`, ...variables],
      ...fromOpenCopy(join(top, 'node/bin/node')),
    ]);
  try {
    await work(as(), join(top, 'peer'));
    run('rm -r tmp/*', top);
    await workAgain(as('HOME=/'));
    const withKeys = as(`HOME=${top}/home`);
    const serve = `${process.execPath} ${join(dirname(import.meta.dirname), '../../bin/wn.js')}`;
    const host = `env WN_HOME=${top}/sshd/home ${serve}`;
    await withKeys.json(['clone', '.', sshd.url(`${top}/sshd/copy`), '--serve-command', host]);
    const url = (path: string): string => sshd.url(`${top}/sshd/${path}`);
    await withKeys.json(['remote', 'add', 'git', `git+${url('git')}`]);
    await withKeys.json(['remote', 'add', 'sftp', url('folder').replace('ssh', 'sftp')]);
    await withKeys.json(['set', 'a.md', 'k=1']);
    await withKeys.json(['sync']);
    assert.match(fs.readFileSync(join(top, 'sshd/copy/a.md'), 'utf8'), /k"?: 1$/m);
  } finally {
    await sshd.stop();
  }
}

const HOSTS: readonly (readonly [name: string, session: (top: string) => Promise<void>])[] = [
  ...Object.entries(MOUNTS).map(
    ([name, line]) => [name, (top: string) => onFuse(top, line)] as const,
  ),
  ['gVisor', inGvisor],
  ['no account', withoutAccount],
  ...(process.env['OTHER_NODES']?.split(',') ?? []).map(
    (command) => [command, (top: string) => onOtherNode(top, command)] as const,
  ),
];

export const HOST_COUNT = HOSTS.length;

export async function runOnHost(seed: number): Promise<void> {
  const [name, session] = HOSTS[(seed - 1) % HOSTS.length]!;
  console.log(`${seed}: ${name}`);
  const top = scratch();
  try {
    await session(top);
  } finally {
    discard(top);
  }
}
