/** Shows a file or a folder, for `wn show`. */
import { deviceNameOrShortKey } from '../../app/results/authorship.js';
import { countWithNoun } from '../../app/results/counted.js';
import type { WorknodeResult } from '../../app/results/worknode.js';
import type { TextOutput } from '../output.js';
import { wn } from '../../core/hints/commandLine.js';
import { say } from '../../core/phrase.js';

export function renderWorknode(shown: WorknodeResult, out: TextOutput): void {
  const { style } = out;
  if (shown.receipt !== undefined) {
    out.block(shown.receipt);
    return;
  }
  const kind = [shown.declared, shown.type === 'file' ? null : shown.type].filter(
    (part) => part !== null,
  );
  const place = shown.path === '' ? '(the workspace)' : style.path(shown.path);
  const notes = [
    ...kind,
    ...(shown.children === undefined ? [] : [countWithNoun(shown.children, 'entry', 'entries')]),
    ...(shown.deleted === true ? ['deleted'] : []),
    ...(shown.conflict === true ? [out.printed(say`has conflicts: ${wn('conflicts')}`)] : []),
  ];
  out.line`${style.bold(place)}${notes.length === 0 ? '' : style.dim(`  ${notes.join(', ')}`)}`;
  renderFields(shown.fields, out);
  if (shown.claim !== undefined) {
    const { owner, ownerName, token, until } = shown.claim;
    out.prose`claimed by ${deviceNameOrShortKey(owner, ownerName)}, token ${token}, ${style.isPlain ? 'ends' : 'until'} ${style.when(until)}`;
  }
  for (const reason of shown.notReady ?? []) out.prose`not ready: ${reason}`;
  if (shown.abandoned === true) out.line('abandoned: its claim has ended, so others may take it');
  if (shown.owned !== undefined) {
    out.line`${style.dim(`strong: ${Object.keys(shown.owned).join(', ')}`)}`;
  }
  if (shown.byName !== undefined) {
    const { by = '', byName, time = '', created } = shown;
    const made =
      created === null
        ? ''
        : `, made ${style.when(created.time)} by ${deviceNameOrShortKey(created.by, created.byName)}`;
    out.prose`${style.dim(`changed ${style.when(time)} by ${deviceNameOrShortKey(by, byName)}${made}`)}`;
  }
  if (shown.body !== null) {
    out.line();
    out.block(shown.body);
  } else if (shown.size !== undefined) {
    out.line`${countWithNoun(shown.size, 'byte')}${shown.missing === true ? say`, not all of them here: ${wn('pull', { 'old-versions': true })}` : ''}${style.isPlain ? '' : `, ${shown.hash ?? ''}`}`;
  }
}

/** Prints the fields of a file, one on each line. */
export function renderFields(fields: Readonly<Record<string, unknown>>, out: TextOutput): void {
  for (const [name, value] of Object.entries(fields)) {
    out.line`${out.style.cyan(name)}: ${typeof value === 'string' ? value : JSON.stringify(value)}`;
  }
}
