/**
 * Shell code that runs `whenReady`, and then reads one line of its input into `$line`, while the
 * shell's traps run. A plain `read` won't do: if a signal arrives just before it, dash runs the trap
 * only after the line or the next signal. `wait` has no such gap.
 */
export function readLineWithTraps(whenReady: string): string {
  return `typed=$(mktemp); exec 3<&0
(trap '' TERM; ${whenReady}; head -n 1 <&3 >"$typed") &
until wait $!; do :; done; read -r line <"$typed"; rm "$typed"`;
}
