/** Shows the result of a commit, an undo or a redo to people. */
import { pathAsShellArgument } from '../../core/text/shellQuote.js';
import { countWithNoun } from '../../app/results/counted.js';
import type { TextOutput } from '../output.js';
import type { TerminalDetails } from '../terminalDetails.js';
import { renderCommittedFiles } from './committedFiles.js';
import { renderStaleSaves } from './staleSaves.js';
import type { ClaimedFile } from '../../tree/commit/claimedFiles.js';
import type { SkippedPath } from '../../tree/paths/names.js';
import type { FileWithInvalidFields } from '../../tree/text/invalid.js';
import {
  unwrittenText,
  type CommitCommandResult,
  type NotUndonePartResult,
  type UndoCommandResult,
} from '../../app/results/committed.js';
import { deviceNameOrShortKey } from '../../app/results/authorship.js';
import { privacyChangeText, type WithPrivacyChanges } from '../../app/results/privacyChanges.js';
import type { OverriddenChangeResult } from '../../app/results/overridden.js';
import { releaseHint } from '../../tree/fields/owned.js';

export function renderCommitted(
  result: CommitCommandResult & TerminalDetails & WithPrivacyChanges,
  out: TextOutput,
): void {
  const { style } = out;
  if (result.commit === null) out.line('nothing to commit');
  else if (result.files !== undefined) renderCommittedFiles(result.commit, result.files, out);
  else
    out.line`${style.yellow(result.commit.slice(0, 10))} ${countWithNoun(result.ops, 'operation')}`;
  if (result.index !== undefined) out.line`strong entry ${result.index}, term ${result.term}`;
  renderBoundFiles(result, out);
  renderUndecidedFiles(result, out);
  for (const [name, value] of Object.entries(result.values ?? {})) {
    out.line`${name}: ${JSON.stringify(value)}`;
  }
  if (result.remade !== undefined) {
    out.prose`${countWithNoun(result.remade, 'commit')} made again with the right time, because the clock had been ahead`;
  }
  renderStaleSaves(result, out);
  renderSkippedPaths(result.refused, out);
  renderSkippedPaths(result.ignored ?? [], out);
  renderKeptBack(result.keptBack, out);
  renderPrivacyChanges(result.privacyChanges, out);
  for (const { path, looksLike } of result.secrets ?? []) {
    out.prose`${style.yellow('!')} committed ${path}, which looks like ${looksLike}; every member can read it after a sync; to erase it, see: wn purge --help`;
  }
  renderUnwrittenPaths(result.unwritten, out);
  renderUnsyncedPaths(result.unsynced, out);
  renderInvalidFiles(result.invalid, out);
  for (const path of result.clashing ?? []) {
    out.prose`${style.yellow('!')} somebody else changed the same place of ${path}; see both versions: wn conflicts ${pathAsShellArgument(path)}`;
  }
  renderOverriddenChanges(result.overridden, out);
  renderClaimedFiles(result.claimed, out);
}

function renderBoundFiles({ bound = [] }: CommitCommandResult, out: TextOutput): void {
  for (const { path, fields } of bound.slice(0, SHOWN_MAX)) {
    const what = fields.map((name) => (name === 'body' ? 'its content' : name)).join(' and ');
    out.prose`${path}: from now on, only strong commits can change ${what}; ${releaseHint(path, fields)}`;
  }
  const more = bound.length - SHOWN_MAX;
  if (more > 0) out.line`… and the same for ${countWithNoun(more, 'more file')}`;
}

function renderUndecidedFiles({ undecided = [] }: CommitCommandResult, out: TextOutput): void {
  const [first] = undecided;
  if (first === undefined) return;
  const more = undecided.length - 1;
  const what = more === 0 ? first : `${first} and ${countWithNoun(more, 'more file')}`;
  out.prose`the group didn’t decide the autosaves of ${what}, which stay ordinary commits`;
}

export function renderClaimedFiles(all: readonly ClaimedFile[] | undefined, out: TextOutput): void {
  for (const { path, owner, ownerName } of (all ?? []).slice(0, SHOWN_MAX)) {
    const who = deviceNameOrShortKey(owner, ownerName);
    out.prose`${out.style.yellow('!')} you changed ${path}, which ${who} has claimed; your change counts, so tell ${who}`;
  }
  const more = (all?.length ?? 0) - SHOWN_MAX;
  if (more > 0) out.line`… and ${countWithNoun(more, 'more claimed file')}`;
}

export function renderUnwrittenPaths(
  paths: readonly SkippedPath[] | undefined,
  out: TextOutput,
): void {
  for (const path of paths ?? [])
    out.prose`${out.style.yellow('!')} ${unwrittenText(path)}; each commit or pull tries again`;
}

export function renderUnsyncedPaths(paths: readonly string[] | undefined, out: TextOutput): void {
  for (const path of paths?.slice(0, SHOWN_MAX) ?? []) {
    out.prose`${path} no longer syncs, because .wnignore names it; each device keeps its own version`;
  }
  const more = (paths?.length ?? 0) - SHOWN_MAX;
  if (more > 0) out.line`… and ${more} more that .wnignore names`;
}

export function renderInvalidFiles(
  files: readonly FileWithInvalidFields[] | undefined,
  out: TextOutput,
): void {
  for (const { path, code, why } of files ?? []) {
    out.prose`${out.style.yellow('!')} ${path}: ${code}: ${why}`;
  }
}

export function renderSkippedPaths(refused: readonly SkippedPath[], out: TextOutput): void {
  for (const { path, why } of refused) {
    out.prose`${out.style.yellow('left out')} ${path}: ${why}`;
  }
}

export function renderKeptBack(all: readonly SkippedPath[] | undefined, out: TextOutput): void {
  for (const { path, why } of (all ?? []).slice(0, SHOWN_MAX))
    out.prose`${out.style.yellow('kept back')} ${path}: ${why}`;
  const more = (all?.length ?? 0) - SHOWN_MAX;
  if (more > 0) out.line`… and ${more} more; to list all: wn status --json`;
}

export function renderPrivacyChanges(
  paths: WithPrivacyChanges['privacyChanges'],
  out: TextOutput,
): void {
  for (const path of paths?.slice(0, SHOWN_MAX) ?? [])
    out.prose`${out.style.yellow('!')} ${privacyChangeText(path)}`;
  const more = (paths?.length ?? 0) - SHOWN_MAX;
  if (more > 0) out.line`… and the same for ${countWithNoun(more, 'more path')}`;
}

/** Shows deletes and renames that other people's work undid, and edits that wait. */
export function renderOverriddenChanges(
  all: readonly OverriddenChangeResult[] | undefined,
  out: TextOutput,
): void {
  const { yellow } = out.style;
  for (const { path, kind, wanted, by, byName, hint } of (all ?? []).slice(0, SHOWN_MAX)) {
    const who = deviceNameOrShortKey(by, byName);
    if (kind === 'delete') {
      const isMoved = wanted !== path;
      const what = isMoved ? `${wanted} stays, as ${path}` : `${path} stays`;
      const did = isMoved ? 'moved' : 'changed';
      out.prose`${yellow('!')} ${what}: ${who} ${did} it while you deleted it; to delete it anyway: ${hint}`;
    } else if (kind === 'waiting') {
      out.prose`${yellow('!')} ${path} has the version of ${who}; your changes wait until its conflicts are resolved: ${hint}`;
    } else if (kind === 'lacking') {
      out.prose`${yellow('!')} ${path} still lacks changes by ${who}, which waited behind a conflict; to take or drop them: ${hint}`;
    } else if (kind === 'deletedWaiting') {
      out.prose`${yellow('!')} ${path} was deleted while changes by ${who} waited; to bring it back with them: ${hint}`;
    } else if (kind === 'move') {
      out.prose`${yellow('!')} ${path}: ${who} moved it there, you to ${wanted}; to use your path instead: ${hint}`;
    } else {
      out.prose`${yellow('!')} ${wanted}: ${who} made a file of that name, too; yours is ${path}; to rename it: ${hint}`;
    }
  }
  const more = (all?.length ?? 0) - SHOWN_MAX;
  if (more > 0) out.line`… and ${more} more: wn conflicts`;
}

const SHOWN_MAX = 10;

export function renderUndoResult(
  result: UndoCommandResult,
  out: TextOutput,
  done = 'undone',
): void {
  const { style } = out;
  if (result.commit === null) out.line`nothing to change for ${result.undone.slice(0, 10)}`;
  else renderCommitted(result, out);
  if (result.commit !== null) out.line`${done}: ${style.yellow(result.undone.slice(0, 10))}`;
  renderNotUndone(result.notUndone, out);
}

export function renderNotUndone(all: readonly NotUndonePartResult[], out: TextOutput): void {
  const { style } = out;
  for (const { path, field, why } of all) {
    out.prose`${style.yellow('!')} ${path}${field === undefined ? '' : ` ${field}`}: ${why}`;
  }
}
