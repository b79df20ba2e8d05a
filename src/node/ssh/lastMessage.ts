/**
 * Finds out why `ssh` has failed, from its last message alone. The lines before it may say anything:
 * they are a server's banner, the picture of `VisualHostKey`, or warnings. The texts are those of
 * OpenSSH's `sshconnect.c`, `sshconnect2.c`, `kex.c` and `packet.c`, and are English in every locale.
 */
import { LOGIN_REFUSED_REASON } from '../../core/retry.js';

export type SshFailureReason = typeof LOGIN_REFUSED_REASON | 'host_key' | 'no_connection';

/** A banner may lack its last line break, so a message needn't be at the start of its line. */
const REASONS: readonly (readonly [message: RegExp, reason: SshFailureReason])[] = [
  [/Host key verification failed\.?$/, 'host_key'],
  // First, because a firewall of this machine makes it end in "Permission denied".
  [/ssh: connect to host \S+ port \d+: /, 'no_connection'],
  [/Permission denied( \([^()]*\))?\.?$/, LOGIN_REFUSED_REASON],
  [/Received disconnect.*: Too many authentication failures/i, LOGIN_REFUSED_REASON],
  [/Authentication failed\.$/, LOGIN_REFUSED_REASON],
  // PuTTY's plink.
  [/^(Cannot confirm a host key in batch mode|Connection abandoned\.)$/, 'host_key'],
  [/No supported authentication methods available/, LOGIN_REFUSED_REASON],
  [/Connection (to .* )?(refused|reset|closed by|timed out)/i, 'no_connection'],
  [/Timeout, server \S+ not responding\.$/, 'no_connection'],
  [
    /: (Operation timed out|No route to host|Network is unreachable|Broken pipe)$/i,
    'no_connection',
  ],
  [/Could not resolve hostname .*: Temporary failure/, 'no_connection'],
];

/** A host that ends a connection was reached. It may have refused the account, as PAM does. */
const HUNG_UP = /Connection (to .* )?(reset|closed by)|Broken pipe$/i;

/** Lines of a higher `LogLevel`, and the line that follows each "Received disconnect". */
const REMARK =
  /^(debug\d: |Transferred: |Bytes per second: |Killed by signal |Disconnected from |$)/;
/** The connection has ended before the server's first word, so before any banner of that server. */
const NO_GREETING = /^(kex|ssh)_exchange_identification: /;
/** All that `ssh` can say if its proxy has ended. The proxy's own last message comes before. */
const PROXY_ENDED = /^(Connection (closed|reset) by UNKNOWN port \d+|stdio forwarding failed)$/;

export interface SshVerdict {
  /** Undefined for a message that wn doesn't know. */
  readonly reason: SshFailureReason | undefined;
  /** True only if the message names a failure of the network. A proxy that just ends isn't one. */
  readonly isNetworkFailure: boolean;
  /** The line before the message. For a host key, it says what is wrong with the key. */
  readonly before: string;
}

export function judgeLastMessage(stderr: string): SshVerdict {
  const lines = stderr.split(/[\r\n]+/).filter((line) => !REMARK.test(line));
  const at = lines.findLastIndex((line) => !NO_GREETING.test(line) && !PROXY_ENDED.test(line));
  const [, reason] = REASONS.find(([message]) => message.test(lines[at] ?? '')) ?? [];
  const wasDropped = at < lines.length - 1;
  return {
    reason: reason ?? (wasDropped ? 'no_connection' : undefined),
    isNetworkFailure: reason === 'no_connection' && !HUNG_UP.test(lines[at]!),
    before: lines[at - 1] ?? '',
  };
}
