/**
 * The first program in the sandbox, which prepares what bubblewrap can't and then becomes the job's
 * command. A read-only mount doesn't keep a command from a Unix socket in it, but the kernel's
 * Landlock does. The launcher is in Perl, because Node.js can't make Landlock's system calls.
 */
import { spawnSync } from '../../node/system/childProcess.js';

/** From this version on (Linux 6.12), Landlock refuses abstract sockets from outside the sandbox. */
const LANDLOCK_FOR_ABSTRACT_SOCKETS = 6;
/** From this version on (Linux 7.1), Landlock also refuses those in the file system. */
export const LANDLOCK_FOR_SOCKET_FILES = 9;

const VARIABLE_PREFIX = 'WN_CONFINED_';

/**
 * The numbers are from `linux/landlock.h`. A ruleset that restricts files also forbids moving them
 * to another folder, unless a rule allows that. bubblewrap passes on every descriptor that the worker
 * has inherited, which may be a connection to a service.
 */
const LAUNCHER = String.raw`
sub fail { print STDERR "wn: $_[0]: $!\n"; exit 1 }
my ($CREATE_RULESET, $ADD_RULE, $RESTRICT_SELF, $PATH_BENEATH) = (444, 445, 446, 1);
my ($REFER, $RESOLVE_UNIX, $SCOPE_ABSTRACT_UNIX_SOCKET) = (1 << 13, 1 << 16, 1);
sub u64 { pack('L2', unpack('C', pack('L', 1)) ? ($_[0], 0) : (0, $_[0])) }
my $version = shift;
if ($version >= ${LANDLOCK_FOR_ABSTRACT_SOCKETS}) {
  my $files = $version >= ${LANDLOCK_FOR_SOCKET_FILES} ? $REFER | $RESOLVE_UNIX : 0;
  my $attributes = u64($files) . u64(0) . u64($SCOPE_ABSTRACT_UNIX_SOCKET);
  my $ruleset = syscall($CREATE_RULESET, $attributes, length($attributes), 0);
  $ruleset >= 0 or fail('landlock_create_ruleset');
  if ($files) {
    opendir(my $root, '/') or fail('/');
    my $rule = u64($REFER) . pack('l', fileno($root));
    syscall($ADD_RULE, $ruleset, $PATH_BENEATH, $rule, 0) == 0 or fail('landlock_add_rule');
  }
  syscall($RESTRICT_SELF, $ruleset, 0) == 0 or fail('landlock_restrict_self');
}
opendir(my $descriptors, '/proc/self/fd') or fail('/proc/self/fd');
my @inherited = grep { $_ > 2 } readdir($descriptors);
closedir($descriptors);
for (@inherited) { open(my $file, '<&=', $_) and close($file) }
delete $ENV{PERL_BADLANG};
my %own = map { /^${VARIABLE_PREFIX}(.*)/s ? ($1, delete $ENV{$_}) : () } keys %ENV;
@ENV{keys %own} = values %own;
exec { $ARGV[0] } @ARGV or fail("$ARGV[0] can't be run");
`;

/** Without this, Perl writes a warning into each job's log if the worker's locale isn't installed. */
export const QUIET_PERL = ['--setenv', 'PERL_BADLANG', '0'];

/** 0 if the kernel has no Landlock, or a filter of system calls forbids it. */
export function readLandlockVersion(perl: string): number {
  const { stdout } = spawnSync(perl, ['-e', 'print syscall(444, 0, 0, 1)'], { encoding: 'utf8' });
  return Math.max(0, Number(stdout) || 0);
}

/** The words that go before a job's command. */
export function launcherWords(perl: string, landlockVersion: number): readonly string[] {
  return [perl, '-e', LAUNCHER, String(landlockVersion)];
}

/**
 * Renames a job's variables until the launcher has confined the command. Otherwise a job could set
 * `LD_PRELOAD` or `PERL5OPT`, and so run its code in bubblewrap or in the launcher.
 */
export function renameForLauncher(env: Readonly<Record<string, string>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(env).map(([name, value]) => [VARIABLE_PREFIX + name, value]),
  );
}
