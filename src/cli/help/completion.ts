/**
 * Completion scripts for bash, zsh and fish. Each passes the typed line to the program, so all shells
 * offer the same words. If no word fits, the shell completes paths as it does without the script.
 */
import type { TabOffer, TypedLine } from './offers.js';

export const SHELLS = ['bash', 'zsh', 'fish'] as const;
export type Shell = (typeof SHELLS)[number];

export const COMPLETION_SCRIPTS: Readonly<Record<Shell, string>> = {
  bash: `# bash completion for wn
_wn() {
  local rest
  COMPREPLY=()
  while IFS= read -r rest; do
    COMPREPLY+=("$2$rest")
  done < <(wn completion bash --line="\${COMP_LINE:0:COMP_POINT}" 2>/dev/null </dev/null)
}
complete -o bashdefault -o default -F _wn wn
`,
  zsh: `#compdef wn
_wn() {
  local typed="\${(j: :)words[1,CURRENT-1]} $QIPREFIX$PREFIX"
  local -a offers
  offers=(\${(f)"$(wn completion zsh --line="$typed" 2>/dev/null </dev/null)"})
  (( $#offers )) && _describe value offers && return
  compset -P 1 '--*='
  _default
}
# From a file in $fpath, the first Tab runs this script as the function.
if [[ $funcstack[1] == _wn ]]; then _wn; else compdef _wn wn; fi
`,
  fish: `# fish completion for wn
function __wn_has_offers
  set -l typed (commandline --current-process --cut-at-cursor | string collect)
  set -g __wn_offers (wn completion fish --line="$typed" 2>/dev/null </dev/null)
  set -q __wn_offers[1]
end
complete -c wn -e
complete -c wn -n __wn_has_offers -f -a '$__wn_offers'
`,
};

/** An offer in the form that the shell's script reads. */
export function offerLine(shell: Shell, typed: TypedLine, [word, summary]: TabOffer): string {
  if (shell === 'fish') return `${word}\t${summary ?? ''}`;
  if (shell === 'zsh') return word.replace(/[:\\]/g, '\\$&') + (summary ? `:${summary}` : '');
  // bash also splits words at = and :, so it gets only what to append. It adds no quotes itself.
  const rest = word.slice(typed.current.length);
  if (typed.openQuote === "'") return rest.replaceAll("'", `'\\''`);
  if (typed.openQuote === '"') return rest.replace(/["$`\\]/g, '\\$&').replaceAll('!', '"\\!"');
  return rest.replace(/[^\p{L}\p{M}\p{N}_./+-]/gu, '\\$&');
}
