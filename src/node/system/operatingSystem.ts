/**
 * What differs between Linux, macOS and Windows. Each system has a file in this folder, and
 * `current.ts` chooses one. Other code asks for a property, never for the system's name. What
 * differs between the disks of one system is probed instead (`../disk/probes.ts`).
 */
import type { Stats, StatsFs } from 'node:fs';
import type { Environment } from '../../core/ports.js';

export interface OperatingSystem {
  readonly files: FileRules;
  readonly machine: MachineIdentity;
  readonly programs: ProgramRules;
}

export interface FileRules {
  /** Whether files have POSIX modes and owners. If not, access lists protect them. */
  readonly hasModes: boolean;
  /** Set if POSIX access lists are extended attributes. */
  readonly hasAccessLists?: true;
  /** Set if a new file always gets the group of its folder. */
  readonly inheritsGroup?: true;
  /** The ids of the users in a group. Null if a directory service may know more of them. */
  usersOfGroup(gid: number): readonly number[] | null;
  /** Whether a path may begin with a drive. Then `\` and `:` can't be part of a name. */
  readonly hasDriveLetters: boolean;
  /** Whether a folder can be fsynced, which a new name needs to survive a power cut. */
  readonly syncsFolders: boolean;
  /** Whether `syncDisk` is reliable for this folder's disk. */
  canSyncDisk(folder: string): boolean;
  /** Makes all writes to the folder's disk durable, also those of other programs. False on failure. */
  syncDisk(folder: string): Promise<boolean>;
  /** Gives an open file the content and mode of another without copying. False if the disk can't. */
  shareBlocks(fromFd: number, toFd: number): boolean;
  /** Whether a file can be renamed over one that some process has open. */
  readonly replacesOpenFiles: boolean;
  /** Whether a process has the file open. False if the system doesn't say. */
  isOpen(path: string, stat: Stats): boolean;
  /** Those of these absolute paths below `folder` that a process is known to have open for writing. */
  openForWriting(folder: string, paths: readonly string[]): readonly string[];
  /** False if `openForWriting` never knows of any. */
  readonly findsWriters: boolean;
  /** The open files and current folders of visible processes below a real path. None if unknown. */
  usedPathsBelow(folder: string): readonly string[];
  /** Whether SQLite holds the exclusive lock of this file. False if the system doesn't say. */
  isWritingDatabase(path: string, stat: Stats): boolean;
  /** Whether two files can get each other's name in one step. */
  readonly swapsFiles: boolean;
  /** Whether a descriptor that was opened for appending can also truncate its file. */
  readonly truncatesAppendedFiles: boolean;
  /** Whether the files of a FAT disk get other inode numbers at each mount. */
  readonly renumbersFatFiles: boolean;
  /** Whether the driver of this path's disk may make up new inode numbers at each mount. */
  inventsInodes(path: string): boolean;
  /** Whether Node gives a file's ctime as its birth time, so that the value changes with the file. */
  givesCtimeAsBirthTime(): boolean;
  /** Whether the system can watch a whole tree. If not, each folder needs a watch of its own. */
  readonly watchesTrees: boolean;
  /** Whether watches on this folder's disk report each call that changes a file, in order. */
  reportsChanges(folder: string): boolean;
  /** The kind of network file system that holds `realPath`. Null for a disk of this machine. */
  networkFileSystem(realPath: string): string | null;
  /** Whether the kind of file system at `folder` keeps modes. `likely` and `maybe` need a probe. */
  keepsModes(folder: string): 'never' | 'maybe' | 'likely';
  /** The mount points inside `folder`, relative to it. Null if the system has no table that is quick to read. */
  mountPointsBelow(folder: string): readonly string[] | null;
  /** The bytes of the blocks that `stats` counts for the disk of `folder`. */
  blockBytes(folder: string, stats: StatsFs): number;
  /** By number, the errors of files that Node.js may have no name for. */
  readonly errorNames: Readonly<Record<number, string>>;
  /** Why `path` can't name a local socket. Null if it can. */
  whyNoSocket(path: string): string | null;
}

export interface MachineIdentity {
  /** The id of this installation, or null if the system reveals none. */
  id(): string | null;
  /** Differs after every boot, and is the same for all processes until then. Null if hidden. */
  bootId(): string | null;
  /** Differs each time that the disk of `folder` is plugged in. Null if unknown or built in. */
  plugId(folder: string): string | null;
}

/** The folder and the variables of a new program. By default it inherits them. */
export interface ProgramPlace {
  readonly cwd?: string | undefined;
  readonly env?: Environment | undefined;
}

/** The arguments for `node:child_process`. */
export interface ProgramLaunch {
  readonly file: string;
  readonly args: readonly string[];
  readonly windowsVerbatimArguments?: true;
}

export interface NotificationCommand {
  readonly words: readonly string[];
  readonly variables?: Readonly<Record<string, string>>;
}

export interface GroupMember {
  readonly pid: number;
  readonly ignoresSigint: boolean;
}

export interface ProgramRules {
  /** Whether a signal to `-pid` reaches a detached child and all that it started. */
  readonly hasProcessGroups: boolean;
  /** Whether the system's OpenSSH can share a login (ssh_config(5), ControlMaster). */
  readonly sharesSshLogins: boolean;
  /** Whether `/proc` shows what another process of the user may do. */
  readonly showsRights: boolean;
  /** Where local sockets have their names. Null if they are files. */
  readonly pipeFolder: string | null;
  /** Whether the user must allow each program to use the local network and folders like Documents. */
  readonly needsConsent: boolean;
  /** The variables without which no program starts. */
  readonly neededVariables: readonly string[];
  /** The variable that names the user's folder. */
  readonly homeVariable: string;
  /** Opens the address that follows in the user's browser. */
  readonly browserCommand: readonly string[];
  /** The schedulers that `wn schedule` looks for, the best first. */
  readonly schedulers: readonly ('cron' | 'systemd' | 'launchd' | 'schtasks')[];
  /** The program that keeps the process of `wn up` running. */
  readonly serviceManager: 'systemd' | 'launchd' | 'windows';
  /**
   * Runs the command that follows until it exits with 0, for a machine without that program. Empty
   * if the command can only run once.
   */
  readonly restartCommand: readonly string[];
  /** A command that shows a desktop notification. Title and text can't be taken for code or flags. */
  notification(title: string, text: string): NotificationCommand;
  /** Splits a command that a user wrote for this machine into words. Throws `usage`. */
  splitCommand(line: string): string[];
  /** Finds `program`, and quotes `args` so that they arrive unchanged. Throws `usage` if it can't. */
  launch(program: string, args: readonly string[], place: ProgramPlace): ProgramLaunch;
  /** The value for a variable that a shell command uses in double quotes, so that it stays text. */
  shellVariable(text: string): string;
  /** Like `process.kill`. Windows has no signals, so it ends the process and all that it started. */
  signal(pid: number, signal: NodeJS.Signals | 0): void;
  /** Whether a process group that still takes signals has a process that isn't a zombie. */
  hasLiveProcess(group: number): boolean;
  /** The processes in this process's group that have `NAME=value`. None if the system doesn't show that. */
  groupMembersWith(variable: string): readonly GroupMember[];
  /** The files of the controlling terminal. */
  readonly terminalFiles: { readonly input: string; readonly output: string };
  /** Whether another job has the controlling terminal, as after `wn … &`. False if unknown. */
  isBackgroundJob(): boolean;
  /**
   * Identifies the session of a process that has a terminal, and begins with the id of the session's
   * leader. The leader gives the same result until the terminal closes. Null if the system doesn't show that.
   */
  terminalSessionOf(pid: number): string | null;
  /**
   * A command that stops, continues and kills `pid` together with the process whose id is in `file`. It
   * looks at the file after each line of input, and until the file is blank. Null without signals.
   */
  guardCommand(pid: number, file: string): readonly string[] | null;
  /** Whether `nohup` has started this process, or the script that runs it. False if unknown. */
  isUnderNohup(): boolean;
  /**
   * Returns a check, to be called a few times a second. It is true once a process that was waiting
   * for this one has been killed. Null if the system doesn't show that.
   */
  watchCallers(): (() => boolean) | null;
  /** Whether any user runs a program of this name. Null if the system doesn't show that. */
  isRunning(name: string): boolean | null;
  /**
   * A command that reads lines of process ids, and kills those of the last line when its input ends.
   * Null if the system itself ends a child with its parent.
   */
  readonly watchdogCommand: readonly string[] | null;
}
