/** The shell script behind `guardCommand`. A second Node.js would need some 40 MB for the same job. */

/** Each sets `state` to a text that begins with the state of process `$client`, or to nothing. */
export const STATE_BY_PROC = 'state=; read -r state <"/proc/$client/stat"; state=${state##*) }';
export const STATE_BY_PS = 'state=$(ps -o state= -p "$client")';

/**
 * The guarded process blanks the file before it lets its client end. So the script reads the file again
 * after the state, and never takes a client that has finished for one that was killed.
 */
export function guardCommand(readState: string, pid: number, file: string): readonly string[] {
  const script = `
    trap 'rm -f "$1"' EXIT
    while read -r line; do
      sent=CONT
      while read -r client <"$1" && [ -n "$client" ] && kill -0 "$0"; do
        sleep 0.1 || sleep 1 || exit
        ${readState}
        read -r current <"$1"
        [ "$current" = "$client" ] || state=R
        case $state in
          '' | [ZX]*) kill -KILL "$0"; exit ;;
          T*) signal=STOP ;;
          *) signal=CONT ;;
        esac
        [ $signal = $sent ] || kill -$signal "$0"
        sent=$signal
      done
      [ $sent = CONT ] || kill -CONT "$0"
    done`;
  return ['/bin/sh', '-c', script.replace(/\n\s+/g, '\n'), String(pid), file];
}
