/**
 * Boots Debian with its systemd in qemu's emulation. The machine has no network device, and
 * runs the checks of `systemdGuest.sh`. `VM_BASE` may name a folder that keeps Debian's files for
 * the next run.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { discard, scratch } from '../../../support/device.js';
import { ROOT } from '../../../support/program.js';
import { copyNode } from '../copyNode.js';
import { DEPLOY, missingPrograms } from './site.js';

const PROGRAMS = {
  'qemu-system-x86_64': "Debian's qemu-system-x86",
  mmdebstrap: "Debian's mmdebstrap",
  mke2fs: "Debian's e2fsprogs",
  unshare: "Debian's util-linux",
};
const PACKAGES = [
  ...['systemd-sysv', 'dbus-user-session', 'libpam-systemd', 'polkitd'],
  ...[
    'openssh-server',
    'sudo',
    'procps',
    'kmod',
    'libstdc++6',
    'libatomic1',
    'nfs-kernel-server',
    'bubblewrap',
  ],
];
const BOOT_MS_MAX = 30 * 60_000;
const CONSOLE_CHARS = 4_000;

/** Starts once the boot is complete. The kernel's command line sets `STAGE`. */
const CHECKS_UNIT = `[Unit]
After=multi-user.target
SuccessAction=reboot
FailureAction=reboot

[Service]
PassEnvironment=STAGE
ExecStart=/bin/sh -c 'bash /opt/checks.sh 2>&1 | cat >/dev/ttyS1'
`;

/** Boots once for each of the `stages`. */
export async function runUnderSystemd(
  stages: readonly ('install' | 'rebooted')[],
): Promise<string> {
  const why = missingPrograms(PROGRAMS);
  if (process.getuid?.() !== 0) why.push('only root can build the machine’s disk');
  if (process.arch !== 'x64') why.push('the machine runs this Node.js, which must be for x86-64');
  assert.ok(why.length === 0, why.join('\n'));
  const folder = scratch();
  try {
    const base = process.env['VM_BASE'] ?? join(folder, 'base');
    const kernel = join(base, 'kernel');
    if (!fs.existsSync(kernel)) installDebian(base);
    const disk = buildDisk(join(base, 'root'), folder);
    const lines: string[] = [];
    for (const stage of stages) lines.push(...(await boot(kernel, disk, stage)));
    const failed = lines.filter((line) => line.startsWith('not ok '));
    assert.ok(failed.length === 0, failed.join('\n'));
    return `${lines.filter((line) => line.startsWith('ok ')).length} checks passed`;
  } finally {
    discard(folder);
  }
}

function run(cwd: string, program: string, ...args: readonly string[]): string {
  return execFileSync(program, args, { cwd, encoding: 'utf8', stdio: 'pipe', maxBuffer: 2 ** 26 });
}

/** Makes `root` and, as the last step, `kernel` in `base`. */
function installDebian(base: string): void {
  const [root, unpacked] = [join(base, 'root'), join(base, 'kernel-package')];
  fs.mkdirSync(unpacked, { recursive: true });
  const options = ['--variant=essential', `--include=${PACKAGES.join()}`];
  // In a namespace, its mounts can't outlive an interrupted run.
  run(base, 'unshare', '--mount', 'mmdebstrap', ...options, 'bookworm', root);
  // The cloud kernel reads an ext4 disk on NVMe without any module, so it needs no initrd.
  const depends = run(base, 'apt-cache', 'depends', 'linux-image-cloud-amd64');
  const [name = '', version = ''] = /linux-image-(\d\S+)/.exec(depends) ?? assert.fail(depends);
  run(unpacked, 'apt-get', 'download', name);
  run(unpacked, 'dpkg-deb', '--extract', ...fs.readdirSync(unpacked), '.');
  fs.renameSync(join(unpacked, 'lib/modules'), join(root, 'usr/lib/modules'));
  run(base, 'chroot', root, 'depmod', version);
  run(base, 'systemctl', `--root=${root}`, 'disable', 'nfs-server', 'nfs-client.target', 'rpcbind');
  run(base, 'systemctl', `--root=${root}`, 'mask', 'serial-getty@.service');
  fs.renameSync(join(unpacked, `boot/vmlinuz-${version}`), join(base, 'kernel'));
}

/** Adds Node.js and this checkout's wn, as the standalone file and as the package. */
function buildDisk(debian: string, folder: string): string {
  const root = join(folder, 'root');
  run(folder, 'cp', '--archive', debian, root);
  copyNode(join(root, 'usr'));
  const copies = {
    'usr/local/bin/wn': join(ROOT, 'dist/standalone/wn.cjs'),
    'opt/wn/package.json': join(ROOT, 'package.json'),
    'opt/wn/bin': join(ROOT, 'bin'),
    'opt/wn/dist': join(ROOT, 'dist'),
    'opt/units': join(DEPLOY, 'systemd'),
    'opt/checks.sh': join(import.meta.dirname, 'systemdGuest.sh'),
  };
  for (const [to, from] of Object.entries(copies))
    fs.cpSync(from, join(root, to), { recursive: true });
  run(root, 'chmod', '--recursive', 'a+rX', 'opt', 'usr/local/bin');
  const texts = {
    'etc/systemd/system/checks.service': CHECKS_UNIT,
    'etc/hostname': 'server\n',
    'etc/hosts': '127.0.0.1 localhost server\n',
    'etc/resolv.conf': '',
  };
  for (const [path, text] of Object.entries(texts)) fs.writeFileSync(join(root, path), text);
  run(folder, 'mke2fs', '-t', 'ext4', '-d', root, 'disk', '2G');
  return join(folder, 'disk');
}

/** Prints and returns the lines of one stage. qemu ends when the machine reboots. */
async function boot(kernel: string, disk: string, stage: string): Promise<readonly string[]> {
  const log = `${disk}.console`;
  const kernelLine = `root=/dev/nvme0n1 rootwait rw console=ttyS0 quiet panic=-1 mitigations=off systemd.wants=checks.service STAGE=${stage}`;
  const args = [
    // The machine's clock counts instructions, so that slow emulation causes no time-outs.
    ...['-accel', 'tcg', '-icount', 'shift=0', '-m', '2G'],
    // The default CPU has no SSE4.1, as on many virtual servers.
    ...['-cpu', 'qemu64'],
    ...['-nodefaults', '-nic', 'none', '-display', 'none', '-no-reboot'],
    ...['-serial', `file:${log}`, '-serial', 'stdio', '-kernel', kernel, '-append', kernelLine],
    ...['-drive', `id=disk,if=none,format=raw,cache=unsafe,file=${disk}`],
    ...['-device', 'nvme,drive=disk,serial=wn'],
  ];
  const qemu = spawn('qemu-system-x86_64', args, {
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: BOOT_MS_MAX,
  });
  const lines: string[] = [];
  for await (const line of createInterface({ input: qemu.stdout })) {
    console.log(line);
    lines.push(line);
  }
  const end = fs.readFileSync(log, 'utf8').slice(-CONSOLE_CHARS);
  assert.ok(lines.includes(`end of ${stage}`), `the stage ${stage} didn’t end:\n${end}`);
  return lines;
}
