// Writes a page about the state of the tasks each night. Let cron submit it, on any number of machines:
// the key makes sure that there is one report a day.
//
//   0 3 * * * PATH=$HOME/.local/bin:/usr/local/bin:$PATH wn -C ~/work job submit nightly-report.js --key report-$(date +\%F)

export default async function (job, { folder = 'tasks/' }) {
  const tasks = await job.list(folder);
  const byStatus = Map.groupBy(tasks, ({ fields }) => fields.status ?? 'without a status');
  const day = new Date().toISOString().slice(0, 10);
  const lines = [`# Tasks on ${day}`];
  for (const [status, files] of byStatus) {
    lines.push('', `## ${status}: ${files.length}`, '');
    for (const { path, fields } of files) lines.push(`- ${fields.title ?? path}`);
  }
  await job.write(`reports/${day}.md`, `${lines.join('\n')}\n`);
  return tasks.length;
}
