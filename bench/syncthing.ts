/**
 * Runs Syncthing on two hosts of the lab. Its defaults call public servers, so the configuration
 * turns off discovery, relays, NAT traversal, upgrades and reports, and no process runs outside the lab.
 */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { LabHost } from '../test/system/support/lab.js';
import { PeerProcess } from './peerProcess.js';

export interface SyncthingDevice {
  readonly host: LabHost;
  readonly home: string;
  readonly folders: readonly string[];
}

export interface SyncthingBuild {
  readonly version: string;
  /** The shortest time for which it can wait for more changes. The default is 10. */
  readonly delayS: number;
}

/**
 * With a shorter delay, a burst of changes can leave Syncthing busy until it ends:
 * https://github.com/syncthing/syncthing/issues/9135. Its first exchange causes such a burst, because
 * one side sets the time stamps of all files.
 */
export const STEADY_DELAY_S = 1;

const PROGRAM = 'syncthing';
const PORT = 22_000;
const OPTIONS = {
  listenAddress: `tcp://0.0.0.0:${PORT}`,
  globalAnnounceEnabled: false,
  localAnnounceEnabled: false,
  relaysEnabled: false,
  natEnabled: false,
  stunKeepaliveStartS: 0,
  autoUpgradeIntervalH: 0,
  crashReportingEnabled: false,
  urAccepted: -1,
  startBrowser: false,
  setLowPriority: false,
  reconnectionIntervalS: 5,
};

/** The Syncthing on the `PATH`. */
export function syncthingBuild(host: LabHost): SyncthingBuild {
  const version = /v([\d.]+)/.exec(runOn(host, PROGRAM, '--version'))![1]!;
  return { version, delayS: version.startsWith('1.') ? 1 : 0.01 };
}

export function startSyncthing(
  delayS: number,
  devices: readonly SyncthingDevice[],
): readonly PeerProcess[] {
  // `generate` keeps a key that exists, and prints the device's id.
  const ids = devices.map(
    ({ host, home }) =>
      /(\w{7}-){7}\w{7}/.exec(runOn(host, PROGRAM, 'generate', '--home', home))![0],
  );
  return devices.map(({ host, home, folders }) => {
    writeFileSync(join(home, 'config.xml'), configuration(devices, ids, folders, delayS));
    // STMONITORED keeps it from starting a second process that only restarts the first.
    const env = { PATH: process.env['PATH'], HOME: home, STMONITORED: 'yes', STNOUPGRADE: '1' };
    return new PeerProcess([...host.launcher, PROGRAM, 'serve', '--home', home], { env });
  });
}

function configuration(
  devices: readonly SyncthingDevice[],
  ids: readonly string[],
  folders: readonly string[],
  delayS: number,
): string {
  const members = ids.map((id) => `<device id="${id}"/>`).join('');
  const watch = `rescanIntervalS="3600" fsWatcherEnabled="true" fsWatcherDelayS="${delayS}"`;
  // Version 2 also waits a second before it fetches a change, unless told otherwise.
  const content = `${members}<pullerDelayS>0</pullerDelayS>`;
  return [
    '<configuration version="36">',
    ...folders.map((path, at) => `<folder id="f${at}" path="${path}" ${watch}>${content}</folder>`),
    ...devices.map(
      ({ host }, at) =>
        `<device id="${ids[at]}"><address>tcp://${host.address}:${PORT}</address></device>`,
    ),
    '<gui enabled="false"/>',
    '<options>',
    ...Object.entries(OPTIONS).map(([name, value]) => `<${name}>${value}</${name}>`),
    '</options>',
    '</configuration>',
  ].join('\n');
}

function runOn({ launcher }: LabHost, ...words: readonly string[]): string {
  const [command, ...args] = [...launcher, ...words];
  const { status, stdout, stderr } = spawnSync(command!, args, { encoding: 'utf8' });
  if (status !== 0) throw new Error(`${words.join(' ')}: ${stderr}`);
  return stdout + stderr;
}
