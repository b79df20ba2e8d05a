/** Shows statistics of this copy. */
import { Flags, WnCommand, type TextOutput } from '../cli/command.js';
import { countWithNoun } from '../app/results/counted.js';
import { countByCheck, type CopyFinding } from '../app/findings/finding.js';
import { listFindings } from '../app/findings/listFindings.js';
import { collectAdvice, type StatsAdvice } from '../app/stats/advice.js';
import { collectStats, type Stats as Counts } from '../app/stats/statistics.js';
import { renderAdvice } from '../cli/render/advice.js';
import {
  ANCHOR_KEEPS_ALL,
  FETCH_OLD_VERSIONS,
  oldVersionsText,
} from '../app/results/oldVersions.js';
import {
  joinSpaces,
  measureLargeFiles,
  measureOtherFiles,
  SUGGESTED_AGE,
  type SpaceOfFiles,
  type SpaceOfLargeFiles,
} from '../app/stats/space.js';
import { say } from '../core/phrase.js';
import { sizeText } from '../core/text/sizes.js';
import { asTyped, elsewhere, wn } from '../core/hints/commandLine.js';
import { schemaTextOnDisk } from '../tree/fields/committedSchema.js';
import { commandName } from '../core/hints/commandName.js';

interface StatsResult extends Counts {
  readonly largeFiles: SpaceOfLargeFiles;
  /** Absent with `--prometheus` and `--advice`, which needn't read the whole history. */
  readonly otherFiles?: SpaceOfFiles | undefined;
  readonly advice?: StatsAdvice;
  /** Present with `--prometheus`. */
  readonly findings?: readonly CopyFinding[];
}

export default class Stats extends WnCommand<typeof Stats, StatsResult> {
  static override readonly summary = 'Show how much this copy holds, and advise on wn.yaml';
  static override readonly purpose = 'care';
  static override readonly description =
    'The three levels are commits that met no other, commits that were merged with concurrent ' +
    'ones, and decisions of the consensus group: strong commits and granted claims. They are the ' +
    'same on every copy with the same history. Operations are counted by origin: local ones were ' +
    'made here, eventual ones came from other devices, and strong ones went through the group. ' +
    'Sizes are those of the files on the disk.\n\n' +
    'wn also lists the files whose whole history takes the most space, and how much of it is in old ' +
    'versions. For texts and for files up to 1 MiB, these are sizes before compression, and wn gc drops none of their versions.';
  static override readonly flags = {
    advice: Flags.boolean({
      description:
        'Show the fields that devices changed concurrently, and a wn.yaml that prevents these races. Changes nothing.',
      exclusive: ['prometheus'],
    }),
    prometheus: Flags.boolean({
      description:
        'Print metrics in the text format of Prometheus (0.0.4), with the findings of wn status.',
    }),
  };
  static override readonly examples = [
    'wn stats',
    'wn stats --advice',
    'wn stats --prometheus > /var/lib/node_exporter/wn.prom',
  ];
  static override readonly result =
    '{commits, pending, held, ops: {local, eventual, strong}, levels: {alone, merged, decided, mergedInOneFile, shares}, logs, devices, worknodes: {files, folders, symlinks, hidden}, conflicts, bytes: {logs, blobs, index, tree, strong, aside, other}, largeFiles: {current, oldVersions, olderThan30Days, versionsNotHere, keepers: [{name, ahead}], files: [{path, deleted, current, oldVersions}]}, otherFiles?: {current, oldVersions, files}, advice?: {fields, unclear, uncontested, schema, conversions}, findings?}';

  protected async execute(): Promise<StatsResult> {
    const repository = await this.flushedRepository();
    const { replica } = repository;
    const largeFiles = await measureLargeFiles(repository, this.context.clock.wallMs());
    const counts = { ...(await collectStats(replica)), largeFiles };
    if (this.flags.prometheus) return { ...counts, findings: await listFindings(repository) };
    if (!this.flags.advice) return { ...counts, otherFiles: await measureOtherFiles(replica) };
    return {
      ...counts,
      advice: await collectAdvice(replica, schemaTextOnDisk(repository.work.dir)),
    };
  }

  protected render(result: StatsResult, out: TextOutput): void {
    if (result.advice !== undefined) renderAdvice(result.advice, out);
    else if (this.flags.prometheus) renderPrometheus(result, out);
    else renderTable(result, out);
  }
}

function renderTable(stats: StatsResult, out: TextOutput): void {
  const { ops, levels, worknodes, bytes } = stats;
  const level = (name: keyof typeof levels.shares, noun: string): string =>
    `${countWithNoun(levels[name], noun)} (${(100 * levels.shares[name]).toFixed(1)}%)`;
  const parts = (counts: Readonly<Record<string, number>>): string =>
    Object.entries(counts)
      .map(([name, count]) => `${name} ${count}`)
      .join(', ');
  out.table([
    [
      'commits',
      `${stats.commits} in ${countWithNoun(stats.logs, 'log')} of ${countWithNoun(stats.devices, 'device')}`,
    ],
    ['alone', `${level('alone', 'commit')} met no other`],
    [
      'merged',
      `${level('merged', 'commit')} met a concurrent one, ${levels.mergedInOneFile} in the same file`,
    ],
    ['decided', `${level('decided', 'decision')} of the group`],
    ['waiting', `pending ${stats.pending}, held ${stats.held}`],
    ['operations', parts({ ...ops })],
    ['worknodes', parts({ ...worknodes })],
    ['conflicts', stats.conflicts],
    ['bytes', parts({ ...bytes })],
  ]);
  renderSpace(stats, out);
}

function renderSpace({ largeFiles, otherFiles }: StatsResult, out: TextOutput): void {
  const { current, oldVersions, files } = otherFiles
    ? joinSpaces(largeFiles, otherFiles)
    : largeFiles;
  const { versionsNotHere, keepsAll } = largeFiles;
  if (files.length + versionsNotHere === 0) return;
  out.line();
  if (files.length > 0) {
    out.table([
      ['large files', 'current', 'old versions'],
      ...files.map((file) => [
        file.path,
        file.deleted ? 'deleted' : sizeText(file.current),
        sizeText(file.oldVersions),
      ]),
      ['all together', sizeText(current), sizeText(oldVersions)],
    ]);
  }
  if (keepsAll)
    return out.line`${ANCHOR_KEEPS_ALL}; to erase a file in all copies, run on a device: ${elsewhere(wn('purge', [asTyped('PATH')]))}`;
  if (otherFiles !== undefined && otherFiles.oldVersions > 0)
    out.line`${sizeText(otherFiles.oldVersions)} of old versions stay, because wn keeps the whole history of texts and of files up to 1 MiB`;
  renderWaysToFree(largeFiles, out);
  if (versionsNotHere > 0)
    out.line`not here: ${oldVersionsText(versionsNotHere)}; to fetch everything: ${FETCH_OLD_VERSIONS}`;
}

function renderWaysToFree(space: SpaceOfLargeFiles, out: TextOutput): void {
  const { oldVersions, olderThan30Days, keepers } = space;
  if (oldVersions === 0) return;
  if (keepers.length === 0)
    return out.line`${sizeText(oldVersions)} of old versions stay, because this copy has no anchor or storage to leave them to`;
  const first = keepers.some(({ ahead }) => ahead === 0) ? '' : say`${wn('sync')} && `;
  const advise = (bytes: number, age: string | number): void =>
    out.line`to free ${sizeText(bytes)}: ${first}${wn('gc', { 'old-versions': age })}`;
  if (olderThan30Days > 0) advise(olderThan30Days, SUGGESTED_AGE.text);
  if (oldVersions > olderThan30Days) advise(oldVersions, 0);
}

/** https://prometheus.io/docs/instrumenting/exposition_formats/ */
function renderPrometheus(stats: StatsResult, out: TextOutput): void {
  const gauge = (
    name: string,
    help: string,
    values: Readonly<Record<string, number>> | number,
    label = '',
  ): void => {
    out.raw(`# HELP ${name} ${help}\n# TYPE ${name} gauge\n`);
    if (typeof values === 'number') out.raw(`${name} ${values}\n`);
    else
      for (const [key, value] of Object.entries(values))
        out.raw(`${name}{${label}="${key}"} ${value}\n`);
  };
  gauge('wn_commits', 'Commits that are folded.', stats.commits);
  gauge('wn_commits_pending', 'Commits that wait for their time or past.', stats.pending);
  gauge('wn_commits_held', 'Commits that need a newer wn.', stats.held);
  gauge('wn_operations', 'Operations by level.', { ...stats.ops }, 'level');
  const { alone, merged, decided } = stats.levels;
  gauge('wn_changes', 'Commits and decisions by level.', { alone, merged, decided }, 'level');
  gauge('wn_logs', 'Logs held.', stats.logs);
  gauge('wn_devices', 'Devices that have written.', stats.devices);
  gauge('wn_worknodes', 'Worknodes by type.', { ...stats.worknodes }, 'type');
  gauge('wn_conflicts', 'Worknodes with open conflicts.', stats.conflicts);
  gauge('wn_bytes', 'Bytes on disk.', { ...stats.bytes }, 'kind');
  const { findings = [] } = stats;
  const found = `that ${commandName('status')} finds.`;
  gauge('wn_problems', `Problems ${found}`, countByCheck(findings, 'problem'), 'check');
  gauge('wn_warnings', `Warnings ${found}`, countByCheck(findings, 'warning'), 'check');
}
