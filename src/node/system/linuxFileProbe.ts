/**
 * Asks the kernel about leases and locks of files. Node.js has no fcntl(2), so Perl makes these calls.
 * A command starts Perl for each question. A process that goes on asking, such as `wn up`, keeps one
 * Perl running, because each start would delay a save that arrives.
 */
import { spawn, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import type { Socket } from 'node:net';
import { tryOr } from '../../core/errors.js';

/** SQLite's shared and exclusive locks end at this byte of the database. */
export const SQLITE_LOCK_END = 0x4000_01ff;
/** Opening a file on a lost network drive would hang. */
const TIMEOUT_SECONDS = 20;
/** A process that asks again after this time is taken to be a server. */
const RESIDENT_AFTER_MS = 1_000;

/**
 * Reads paths that end with NUL, up to an empty one, and then prints a line for each. The kernel
 * refuses a read lease (F_SETLEASE is 1024) with EAGAIN (11) while anybody has the file open for
 * writing. Only the file's owner and root may ask. Closing the file ends the lease; a program that
 * opens the file before then causes a SIGIO. F_GETLK (5) takes no lock, and returns the type of a lock
 * that is in the way.
 */
const PROBE = String.raw`
$SIG{IO} = 'IGNORE'; $/ = "\0"; $| = 1;
my $answer = '';
while (my $path = <STDIN>) {
  chomp $path;
  if ($path eq '') { alarm 0; print $answer, "\0"; $answer = ''; next; }
  alarm ${TIMEOUT_SECONDS};
  my ($file, $writer, $lock) = (undef, 'unknown', 2);
  if (sysopen($file, $path, $ARGV[0]) && -f $file) {
    $writer = fcntl($file, 1024, 0) ? 'no' : $! == 11 ? 'yes' : 'unknown';
    my $range = pack('s s x4 q q x8', 1, 0, ${SQLITE_LOCK_END}, 1);
    $lock = unpack('s', $range) if fcntl($file, 5, $range);
  }
  close $file;
  $answer .= "$writer " . ('READ', 'WRITE', 'none')[$lock] . "\n";
}`;

/**
 * Node.js can't read a child's streams synchronously. So Perl makes two pipes, which we open through
 * `/proc`. When its input ends, Perl closes our ends, so that it ends with this process.
 */
const THROUGH_PIPES = String.raw`
pipe(QUESTIONS, ASK) && pipe(HEAR, ANSWERS) or exit;
syswrite STDOUT, fileno(ASK) . ' ' . fileno(HEAR);
<STDIN>; close ASK; close HEAR;
open(STDIN, '<&QUESTIONS') && open(STDOUT, '>&ANSWERS') or exit;`;

export interface KernelAnswer {
  /** `yes`, `no` or `unknown`. */
  readonly hasWriter: string;
  /** `READ`, `WRITE` or `none`. */
  readonly sqliteLock: string;
}

export class FileProbe {
  private firstQuestionMs: number | null = null;
  private hasStartedResident = false;
  private pipes: { readonly ask: number; readonly hear: number } | null = null;

  constructor(private readonly nowMs: () => number = () => 1_000 * process.uptime()) {}

  /** True if the next question starts no program. */
  get isResident(): boolean {
    return this.pipes !== null;
  }

  /** One answer for each absolute path. Without Perl, all are unknown. */
  ask(paths: readonly string[]): readonly KernelAnswer[] {
    const question = `${paths.map((path) => `${path}\0`).join('')}\0`;
    const lines = (this.askResident(question) ?? this.askOnce(question)).split('\n');
    return paths.map((_, at) => {
      const [hasWriter = '', sqliteLock = 'none'] = (lines[at] || 'unknown').split(' ');
      return { hasWriter, sqliteLock };
    });
  }

  /** Ends the Perl that keeps running, if there is one. */
  close(): void {
    for (const fd of Object.values(this.pipes ?? {})) fs.closeSync(fd);
    this.pipes = null;
  }

  private askOnce(input: string): string {
    const limits = { maxBuffer: Infinity, timeout: 1_000 * TIMEOUT_SECONDS };
    const { stdout } = spawnSync('perl', argumentsFor(PROBE), { ...place(), ...limits, input });
    this.firstQuestionMs ??= this.nowMs();
    const isServer = this.nowMs() - this.firstQuestionMs >= RESIDENT_AFTER_MS;
    if (isServer && !this.hasStartedResident) tryOr(undefined, () => this.startResident());
    return String((stdout as Buffer | null) ?? '').replace('\0', '');
  }

  /** Null if no Perl is running, or if it has ended meanwhile. */
  private askResident(question: string): string | null {
    if (this.pipes === null) return null;
    const { ask, hear } = this.pipes;
    const buffer = Buffer.allocUnsafe(4_096);
    let answer = '';
    tryOr(undefined, () => {
      fs.writeFileSync(ask, question);
      for (let count = 1; count > 0 && !answer.endsWith('\0');) {
        count = fs.readSync(hear, buffer);
        answer += buffer.toString('latin1', 0, count);
      }
    });
    if (answer.endsWith('\0')) return answer.slice(0, -1);
    this.close();
    this.hasStartedResident = false;
    return null;
  }

  private startResident(): void {
    this.hasStartedResident = true;
    const perl = spawn('perl', argumentsFor(THROUGH_PIPES + PROBE), {
      ...place(),
      stdio: ['pipe', 'pipe', 'ignore'],
    });
    perl.on('error', () => undefined).unref();
    if (perl.pid === undefined) return;
    for (const stream of [perl.stdin, perl.stdout]) (stream as Socket).unref();
    perl.stdout.once('data', (numbers: Buffer) => {
      const [ask, hear] = String(numbers)
        .split(' ')
        .map((fd) => `/proc/${perl.pid}/fd/${fd}`);
      tryOr(undefined, () => this.openPipes(ask!, hear!));
      for (const stream of [perl.stdin, perl.stdout]) stream.destroy();
    });
  }

  private openPipes(askPath: string, hearPath: string): void {
    // In a PID namespace with another namespace's /proc, the paths would be of another process.
    if (fs.readlinkSync('/proc/self') !== String(process.pid)) return;
    const ask = fs.openSync(askPath, fs.constants.O_WRONLY);
    try {
      this.pipes = { ask, hear: fs.openSync(hearPath, 'r') };
    } finally {
      if (this.pipes === null) fs.closeSync(ask);
    }
  }
}

function argumentsFor(script: string): readonly string[] {
  const { O_RDONLY, O_NONBLOCK, O_NOFOLLOW } = fs.constants;
  return ['-e', script, String(O_RDONLY | O_NONBLOCK | O_NOFOLLOW)];
}

/** With a relative folder in PATH, a synced file named `perl` would run in another folder than `/`. */
function place(): { readonly cwd: string; readonly env: NodeJS.ProcessEnv } {
  return { cwd: '/', env: { PATH: process.env['PATH'] ?? '/usr/bin:/bin' } };
}
