/** Windows. `windowsCommand.ts` says how programs are found and started there. */
import { homedir } from 'node:os';
import { win32 } from 'node:path';
import { splitWords } from '../../core/text/shellWords.js';
import { askProgram, lastingId, oncePerBoot } from './oncePerBoot.js';
import type { OperatingSystem } from './operatingSystem.js';
import { BASIC_FILE_RULES, BASIC_PROGRAM_RULES } from './posix.js';
import { launchOnWindows, systemProgram } from './windowsCommand.js';

const MACHINE_KEY = String.raw`HKLM\SOFTWARE\Microsoft\Cryptography`;
const BOOT_KEY = String.raw`HKLM\SYSTEM\CurrentControlSet\Control\Session Manager\Memory Management\PrefetchParameters`;

/** Windows shows a toast only for a program in the Start menu, so it comes in PowerShell's name. */
const TOAST_SCRIPT = [
  '$toasts = [Windows.UI.Notifications.ToastNotificationManager, Windows.UI.Notifications, ContentType = WindowsRuntime]',
  "$toast = $toasts::GetTemplateContent('ToastText02')",
  "$lines = $toast.GetElementsByTagName('text')",
  '$lines.Item(0).InnerText = $env:WN_TITLE',
  '$lines.Item(1).InnerText = $env:WN_TEXT',
  String.raw`$appId = '{1AC14E77-02E7-4E5D-B744-2EB1AE5198B7}\WindowsPowerShell\v1.0\powershell.exe'`,
  '$toasts::CreateToastNotifier($appId).Show([Windows.UI.Notifications.ToastNotification]::new($toast))',
].join('; ');

export const WINDOWS: OperatingSystem = {
  files: {
    ...BASIC_FILE_RULES,
    hasModes: false,
    hasDriveLetters: true,
    syncsFolders: false,
    replacesOpenFiles: false,
    swapsFiles: false,
    truncatesAppendedFiles: false,
    watchesTrees: true,
    // The real path of a mapped drive is that of its share, too.
    networkFileSystem: (path) => (/^[\\/]{2}(?![?.][\\/])/.test(path) ? 'network share' : null),
    keepsModes: () => 'never',
    errorNames: {},
    whyNoSocket: (path) =>
      /^\\\\[.?]\\pipe\\./i.test(path)
        ? null
        : String.raw`on Windows it must be a named pipe, such as \\.\pipe\wn-engine`,
  },
  machine: {
    id: machineId,
    bootId: () => oncePerBoot(cacheFile('boot.json'), askBootId),
    plugId: () => null,
  },
  programs: {
    ...BASIC_PROGRAM_RULES,
    hasProcessGroups: false,
    sharesSshLogins: false,
    pipeFolder: '\\\\.\\pipe\\',
    neededVariables: ['SystemRoot'],
    homeVariable: 'USERPROFILE',
    browserCommand: ['rundll32', 'url.dll,FileProtocolHandler'],
    schedulers: ['schtasks'],
    serviceManager: 'windows',
    restartCommand: [],
    notification: (title, text) => ({
      words: ['powershell', '-NoProfile', '-NonInteractive', '-Command', TOAST_SCRIPT],
      variables: { WN_TITLE: title, WN_TEXT: text },
    }),
    splitCommand: (line) => splitWords(line, { keepsBackslashes: true }),
    launch: (program, args, place) => launchOnWindows(program, args, place),
    // cmd.exe reads the value as part of the line, so a single quote would end the quoted text.
    shellVariable: (text) => text.replaceAll('"', '""'),
    signal: endProcessTree,
    terminalFiles: { input: '\\\\.\\CONIN$', output: '\\\\.\\CONOUT$' },
    guardCommand: () => null,
    isUnderNohup: () => false,
    watchdogCommand: null,
  },
};

function cacheFile(name: string): string {
  const local = process.env['LOCALAPPDATA'] || win32.join(homedir(), 'AppData', 'Local');
  return win32.join(local, 'wn', name);
}

function registryValue(key: string, name: string): string | null {
  const text = askProgram(systemProgram('reg.exe'), ['query', key, '/v', name]);
  return /\sREG_\w+\s+(\S+)/.exec(text)?.[1] ?? null;
}

function machineId(): string | null {
  return lastingId(cacheFile('machine.json'), () => registryValue(MACHINE_KEY, 'MachineGuid'));
}

/** Windows counts its boots. A USB drive may come from another machine with the same count. */
function askBootId(): string | null {
  const count = registryValue(BOOT_KEY, 'BootId');
  const machine = machineId()?.slice(0, 8);
  return count === null || machine === undefined ? null : `${machine} ${count}`;
}

/** Ending only `pid` would leave the work running if that is the cmd.exe of a batch file. */
function endProcessTree(pid: number, signal: NodeJS.Signals | 0): void {
  if (signal === 0) return void process.kill(pid, 0);
  const report = askProgram(systemProgram('taskkill.exe'), ['/f', '/t', '/pid', String(pid)]);
  if (report === '') process.kill(pid, 'SIGKILL');
}
