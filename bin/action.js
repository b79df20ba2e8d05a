'use strict';
/** The work of `action.yml`. GitHub's runner reads this script's output, and the files that it names. */
const { randomUUID } = require('node:crypto');
const fs = require('node:fs');
const path = require('node:path');

const { GITHUB_ENV, GITHUB_PATH, INPUT_TICKET = '', PATH, RUNNER_TEMP, WN_OWN_NODE } = process.env;

/**
 * setup-node has put its folder before the job's PATH, and no step can remove a folder from there. So
 * the job's folders go in front again, in their order, up to the last one with a hidden program.
 */
function restoreJobPrograms() {
  const has = (name) => (folder) => fs.existsSync(path.join(folder, name));
  const all = PATH.split(path.delimiter).filter((folder) => folder !== '');
  // On Windows, bash has put folders of its own first.
  const [added, ...ofJob] = all.slice(all.findIndex(has(path.basename(process.execPath))));
  const last = Math.max(...fs.readdirSync(added).map((name) => ofJob.findIndex(has(name))));
  // The runner puts each line before the earlier ones.
  for (const folder of ofJob.slice(0, last + 1).reverse())
    fs.appendFileSync(GITHUB_PATH, `${folder}\n`);
}

/** The launchers name this Node.js, so that the job may use any other for its own work. */
function putOnPath() {
  const folder = fs.mkdtempSync(path.join(RUNNER_TEMP, 'wn-'));
  const words = [process.execPath, path.join(__dirname, 'wn.js')];
  const forShell = words.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(' ');
  fs.writeFileSync(path.join(folder, 'wn'), `#!/bin/sh\nexec ${forShell} "$@"\n`, { mode: 0o755 });
  if (process.platform === 'win32') {
    const forCmd = words.map((word) => `"${word.replaceAll('%', '%%')}"`).join(' ');
    fs.writeFileSync(path.join(folder, 'wn.cmd'), `@${forCmd} %*\r\n`);
  }
  fs.appendFileSync(GITHUB_PATH, `${folder}\n`);
}

/** The runner hides the whole text and each of its lines. A mail program may have wrapped a ticket. */
function hideInLog(ticket) {
  for (const text of new Set([ticket, ticket.replace(/\s/g, '')]))
    console.log(`::add-mask::${text.replace(/[%\r\n]/g, encodeURIComponent)}`);
}

/** With a random delimiter, no line of the ticket can set another variable. */
function passOn(ticket) {
  const delimiter = randomUUID();
  fs.appendFileSync(GITHUB_ENV, `WN_TICKET<<${delimiter}\n${ticket}\n${delimiter}\n`);
}

if (WN_OWN_NODE === 'true') restoreJobPrograms();
putOnPath();
const given = INPUT_TICKET.trim();
if (given !== '') {
  hideInLog(given);
  passOn(given);
}
