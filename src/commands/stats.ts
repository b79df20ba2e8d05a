/** Shows statistics of this copy. */
import { Flags, WnCommand, type TextOutput } from '../cli/command.js';
import { countWithNoun } from '../app/results/counted.js';
import { collectStats, type Stats as StatsResult } from '../app/results/statistics.js';

export default class Stats extends WnCommand<typeof Stats, StatsResult> {
  static override readonly summary = 'Show how much this copy holds';
  static override readonly purpose = 'care';
  static override readonly description =
    'Operations have three levels: local ones were made here, eventual ones came from other ' +
    'devices, and strong ones went through the consensus group. Sizes are those of the files on ' +
    'the disk.';
  static override readonly flags = {
    prometheus: Flags.boolean({
      description: 'Print metrics in the text format of Prometheus (0.0.4).',
    }),
  };
  static override readonly examples = [
    'wn stats',
    'wn stats --prometheus > /var/lib/node_exporter/wn.prom',
  ];
  static override readonly result =
    '{commits, pending, held, ops: {local, eventual, strong}, logs, devices, worknodes: {files, folders, symlinks, hidden}, conflicts, bytes: {logs, blobs, index, tree}}';

  protected async execute(): Promise<StatsResult> {
    const repository = await this.repository();
    await repository.flush();
    return collectStats(repository.replica);
  }

  protected render(result: StatsResult, out: TextOutput): void {
    if (this.flags.prometheus) renderPrometheus(result, out);
    else renderTable(result, out);
  }
}

function renderTable(stats: StatsResult, out: TextOutput): void {
  const { ops, worknodes, bytes } = stats;
  const parts = (counts: Readonly<Record<string, number>>): string =>
    Object.entries(counts)
      .map(([name, count]) => `${name} ${count}`)
      .join(', ');
  out.table([
    [
      'commits',
      `${stats.commits} in ${countWithNoun(stats.logs, 'log')} of ${countWithNoun(stats.devices, 'device')}`,
    ],
    ['waiting', `pending ${stats.pending}, held ${stats.held}`],
    ['operations', parts({ ...ops })],
    ['worknodes', parts({ ...worknodes })],
    ['conflicts', stats.conflicts],
    ['bytes', parts({ ...bytes })],
  ]);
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
  gauge('wn_logs', 'Logs held.', stats.logs);
  gauge('wn_devices', 'Devices that have written.', stats.devices);
  gauge('wn_worknodes', 'Worknodes by type.', { ...stats.worknodes }, 'type');
  gauge('wn_conflicts', 'Worknodes with open conflicts.', stats.conflicts);
  gauge('wn_bytes', 'Bytes on disk.', { ...stats.bytes }, 'kind');
}
