/**
 * The topics of `wn help`, such as `wn help ci`. The installed package has no guides, so a topic has
 * all steps of its task. `test/world/helpTopics.test.ts` types each line.
 */

/** A paragraph, or lines to type. Each such line begins with its machine, as in `desk$ wn sync`. */
export type TopicBlock = string | readonly string[];

export interface HelpTopic {
  readonly name: string;
  readonly summary: string;
  /** Other words that people try. `wn help WORD` shows the topic, unless the word is a command. */
  readonly synonyms: readonly string[];
  /** The help of these commands points to the topic. */
  readonly commands: readonly string[];
  readonly blocks: readonly TopicBlock[];
}

/** In the order in which a newcomer needs them. */
export const HELP_TOPICS: readonly HelpTopic[] = [
  {
    name: 'devices',
    summary: 'Sync a folder between your machines',
    synonyms: ['start', 'tutorial', 'setup', 'machines', 'laptop', 'ssh'],
    commands: ['init', 'clone', 'sync', 'up', 'pair', 'join', 'member invite'],
    blocks: [
      'Each line begins with the machine on which you type it. Make your folder a workspace, and ' +
        'put a copy on any host at which your machines log in by SSH. That host needs only Node.js.',
      [
        'desk$ cd ~/notes',
        'desk$ wn init',
        'desk$ wn commit -m import',
        'desk$ wn clone . server:notes',
      ],
      'Invite your next device, and take the file there. If wn offers to begin a list of members, ' +
        'answer y.',
      ['desk$ wn member invite --out ~/lap.invitation', 'lap$ wn join lap.invitation notes'],
      'From now on, wn sync sends and receives. With -m, it first commits your edits.',
      [
        'lap$ cd notes',
        "lap$ echo 'Buy milk.' >> todo.md",
        "lap$ wn sync -m 'add milk'",
        'desk$ wn sync',
      ],
      'wn merges by itself. If two devices changed the same place, wn conflicts shows both versions.',
      'To sync each save in the background, run wn up. To sync every few minutes, see wn help cron. ' +
        'Without any server, run wn up and wn pair here, and wn join with the four printed words there.',
    ],
  },
  {
    name: 'members',
    summary: 'Add colleagues, change roles, and hand over',
    synonyms: ['team', 'people', 'users', 'roles', 'rights', 'permissions', 'share'],
    commands: ['member add', 'member init', 'member list', 'member remove', 'member set'],
    blocks: [
      'A member is a person, a server, a CI system or an anchor, with a name, a role and any number ' +
        'of devices. A membership doesn’t depend on who granted it.',
      '  reader  Reads everything.\n' +
        '  writer  Also changes files, claims, and makes strong commits.\n' +
        '  admin   Also moves tags, runs jobs, and manages readers, writers, CI systems\n' +
        '          and anchors.\n' +
        '  owner   Also manages admins, and votes on owners and on the recovery key.',
      'Add a colleague as a writer, and send the file. If wn offers to begin a list of ' +
        'members, answer y.',
      ['ann$ wn member add ben --out ~/ben.invitation', 'ben$ wn join ben.invitation notes'],
      'Change a role, and see who has which:',
      ['ann$ wn member set ben --role admin', 'ann$ wn member list'],
      'Shut out a stolen device with all that it did since the theft, or remove a person with all ' +
        'devices:',
      ['ann$ wn device revoke lap --since "2h ago"', 'ann$ wn member remove eve'],
      'Replace the recovery key, so that the old one is worthless:',
      ['ann$ wn member recovery-key --out ~/new.recovery'],
      'Hand over, if you are the only owner:',
      ['ann$ wn member set ben --role owner', 'ann$ wn member remove ann'],
      'More than half of the owners must agree to make an owner, to remove another one, and to ' +
        'replace the recovery key. Each runs the same command. Until enough have, it exits with 4 and ' +
        'names those who can still vote.',
      'For a device of your own, see wn help devices. For a CI system, see wn help ci.',
    ],
  },
  {
    name: 'anchors',
    summary: 'Keep a workspace reachable while a server fails',
    synonyms: ['consensus', 'group', 'cluster'],
    commands: ['anchor', 'anchors add', 'anchors remove', 'anchors status'],
    blocks: [
      'Use wn anchor on a server to run an anchor, and the commands that begin with wn anchors, ' +
        'in your workspace, to add, check and remove anchors.',
      'An anchor is a wn process that keeps a copy and is always reachable. Anchors pass commits to ' +
        'each other, and vote on strong commits. With three, work goes on if one fails. One is enough to begin. ' +
        'If you have no workspace yet, first run wn init and wn commit in your folder.',
      'Start one on each host, and open its port 5000. For lasting use, let systemd or a container ' +
        'run the line, without the &.',
      [
        'a1$ wn anchor --root ~/anchor --listen :5000 --address a1.example:5000 &',
        'a2$ wn anchor --root ~/anchor --listen :5000 --address a2.example:5000 &',
        'a3$ wn anchor --root ~/anchor --listen :5000 --address a3.example:5000 &',
      ],
      'Each prints its address, with a key and a secret in place of KEY. The anchor belongs to ' +
        'the first device that adds it by that address. In your workspace, run:',
      [
        'desk$ wn anchors add wn://KEY@a1.example:5000',
        'desk$ wn anchors add wn://KEY@a2.example:5000',
        'desk$ wn anchors add wn://KEY@a3.example:5000',
        'desk$ wn sync',
        'desk$ wn anchors status',
      ],
      'Your other devices learn of the anchors with their next sync, and new ones from their ' +
        'invitation. Next: wn help devices, wn help cron or wn help ci.',
      'If an anchor is lost for good, add a new one, then remove the old one:',
      [
        'a4$ wn anchor --root ~/anchor --listen :5000 --address a4.example:5000 &',
        'desk$ wn anchors add wn://KEY@a4.example:5000',
        'desk$ wn anchors remove wn://KEY@a1.example:5000',
      ],
      'If an anchor has moved, add it again with its new address. If most anchors, or the storage ' +
        'that decides, are lost for good, see wn help anchors recover.',
    ],
  },
  {
    name: 'cron',
    summary: 'Sync every few minutes, and hear of failures',
    synonyms: ['crontab', 'timer', 'monitor', 'monitoring'],
    commands: ['schedule', 'schedule run'],
    blocks: [
      'First make wn sync work, as in wn help devices or wn help anchors. Anchors suit cron best: ' +
        'they need no SSH login, and one that answers is enough. If cron can’t log in at your ' +
        'earlier SSH server, drop that with wn remote remove origin.',
      'On each device, in the workspace, let wn add its line to cron, or to the scheduler that the ' +
        'system has. Without --commit, a run sends only what you have committed.',
      ['desk$ wn schedule --every 15m --commit', 'desk$ wn schedule --list'],
      'A scheduled run prints only failures, conflicts and warnings, which cron mails to you. ' +
        'Without mail, report the exit code of each run to a monitor:',
      ["desk$ wn config hooks.scheduled 'curl -fsS https://monitor.example/$WN_EXIT'"],
      'If runs fail, wn doctor says why, and how to repair that. To stop the schedule:',
      ['desk$ wn schedule --remove'],
    ],
  },
  {
    name: 'ci',
    summary: 'Draw build numbers, take locks, and release',
    synonyms: ['pipeline', 'pipelines', 'github', 'gitlab', 'actions', 'runner', 'runners'],
    commands: ['member add', 'deploy', 'tag'],
    blocks: [
      'A CI job needs only wn and a ticket, once the workspace has anchors: see wn help anchors.',
      'In your workspace, make a counter and a file to lock, and add the CI system. If wn offers ' +
        'to begin a list of members, answer y. Leave out --act if no job will move a tag.',
      [
        'desk$ wn new counters.md --set build=0 --strong',
        "desk$ wn new deploy.md --body 'Whoever claims this file may deploy.'",
        'desk$ wn sync',
        'desk$ wn member add ci --ci --act write,strong,execute --out ~/ci.ticket',
      ],
      'Store the file’s line as the secret variable WN_TICKET of your jobs, and delete the file. A ' +
        'job can then draw a number that no other job gets, and run a command under a lock:',
      [
        'ci$ BUILD=$(wn set counters.md build++ --strong \\\n' +
          '--ticket env:WN_TICKET --get values.build)',
        'ci$ wn claim deploy.md --wait 10m --ticket env:WN_TICKET -- ./deploy.sh',
      ],
      'A job that changes files makes a copy, and syncs when it is done:',
      [
        'ci$ echo "$WN_TICKET" | wn join - state --as ci',
        'ci$ echo "build $BUILD" > state/version.txt',
        'ci$ wn -C state sync -m "build $BUILD"',
      ],
      'To release, let your servers follow the tag live, as in wn help servers. The job ships its ' +
        'build as the folder site, and waits until each server has it:',
      [
        'ci$ mkdir dist',
        'ci$ echo "Build $BUILD" > dist/index.html',
        'ci$ wn deploy dist --to site --build "$BUILD" --ticket env:WN_TICKET',
      ],
      'If a server fails or is late, wn takes the release back. Any later job can do that, too:',
      ['ci$ wn deploy --undo "$BUILD" --ticket env:WN_TICKET'],
    ],
  },
  {
    name: 'servers',
    summary: 'Let servers follow a tag, release, and roll back',
    synonyms: ['server', 'rollback', 'releases', 'publish', 'tags', 'hooks'],
    commands: ['deploy', 'tag'],
    blocks: [
      'A tag names one state of the files. A server that follows a tag gets new files only when ' +
        'the tag moves. The servers must reach your anchors (wn help anchors), or your copy on an ' +
        'SSH server (wn help devices).',
      'Make the tag, and invite each server under a name of its own:',
      [
        'desk$ wn tag live',
        'desk$ wn sync',
        'desk$ wn member add web1 --role reader --out ~/web1.invitation',
      ],
      'Take the file to the server. There, wn writes each release to a new folder, switches the ' +
        'link of publish.link to it in one step, and runs your hook. Point your service at that link.',
      [
        'web1$ wn join web1.invitation site --config receive.tag=live',
        'web1$ cd site',
        'web1$ wn config publish.link ~/live',
        "web1$ wn config hooks.arrived 'systemctl reload nginx'",
        'web1$ wn sync',
        'web1$ wn schedule --every 1m',
      ],
      'With wn up in place of the schedule, a release arrives at once. To release, move the tag, ' +
        'and wait for the servers. A job can do that, too: see wn help ci.',
      [
        "desk$ echo 'Version 2' > index.html",
        "desk$ wn sync -m 'version 2'",
        'desk$ wn tag v1 live',
        'desk$ wn tag --force live --wait 5m',
      ],
      'To see what each server has, and to go back to the state that you have named:',
      ['desk$ wn sync', 'desk$ wn tag --show live', 'desk$ wn tag --force live v1 --wait 5m'],
    ],
  },
  {
    name: 'ticket',
    summary: 'Make, replace and end the secret of a CI system',
    synonyms: ['tickets', 'invitation', 'invitations', 'secret', 'secrets'],
    commands: ['invite', 'join', 'member invite'],
    blocks: [
      'A ticket is a secret line of text that lets in any number of CI jobs. It has the addresses ' +
        'of the workspace, too. An invitation lets in one device, once: see wn help devices for your ' +
        'own, and wn help members for a colleague’s.',
      'Make a ticket, and store the file’s line as the secret variable WN_TICKET of your jobs. They ' +
        'give it to --ticket, and need no copy: see wn help ci.',
      [
        'desk$ wn member add ci --ci --out ~/ci.ticket',
        'ci$ wn show todo.md --ticket env:WN_TICKET',
      ],
      'To replace it, make a new one. Store that before the second line, so that no job fails:',
      ['desk$ wn member invite ci --out ~/new.ticket', 'desk$ wn member set ci --end-old-secrets'],
      'To shut out the CI system with all its tickets:',
      ['desk$ wn member remove ci'],
    ],
  },
  {
    name: 'strong',
    summary: 'Let only one of several racing writers win',
    synonyms: ['counter', 'counters', 'lock', 'locks'],
    commands: ['commit', 'set', 'strong list', 'strong release'],
    blocks: [
      'An ordinary commit works offline, and merges later. A strong commit is decided at once: by ' +
        'your anchors (wn help anchors), or at first by the copy in which you made the workspace.',
      [
        'desk$ wn new room.md --set owner=nobody --strong',
        'desk$ wn set room.md owner=ann --strong --expect owner=nobody',
        "desk$ echo 'We meet at six.' >> room.md",
        "desk$ wn commit --strong -m 'the time'",
      ],
      'The command exits with 14 if another device was first, and with 13 if too few anchors ' +
        'answer. What a strong commit has written, only strong commits can change. To end that:',
      ['desk$ wn strong release room.md'],
      'To run a command on only one machine at a time, claim a file as its lock:',
      ['desk$ wn claim room.md --wait 10m -- ./deploy.sh'],
    ],
  },
  {
    name: 'tasks',
    summary: 'Share a task list with people and coding agents',
    synonyms: ['task', 'todo', 'issues', 'agent', 'agents', 'claims'],
    commands: ['ready', 'claim', 'note', 'close', 'release', 'board', 'mcp'],
    blocks: [
      'A task is a Markdown file with fields at its top. Make a task list, which also tells coding ' +
        'agents in AGENTS.md how to use it:',
      [
        'desk$ wn init work --tasks',
        'desk$ cd work',
        "desk$ wn new --task 'Fix the login' --set priority=high",
        'desk$ wn ready',
      ],
      'A claim reserves a task. Of all who claim it at the same time, only one gets it:',
      [
        'desk$ wn claim --next ready --for 2h',
        "desk$ wn note 'The cause is a typo in the URL.'",
        "desk$ wn close -m 'Fixed the link.'",
      ],
      'wn release gives a task back unfinished, and wn board shows all tasks in the browser. To ' +
        'add colleagues, see wn help members.',
    ],
  },
  {
    name: 'jobs',
    summary: 'Run commands on other machines',
    synonyms: ['workers', 'queue', 'queues'],
    commands: ['job submit', 'worker'],
    blocks: [
      'A job is a command that waits as a file in jobs/, until a worker runs it. For the jobs of a ' +
        'CI system, see wn help ci instead.',
      'Start a worker in any copy of the workspace (wn help devices). It runs other members’ ' +
        'commands as your user, so both sides need the right execute, which admins and owners have.',
      ['lap$ wn worker &'],
      'Submit a job, wait for its end, and look at it:',
      [
        'desk$ wn job submit --name hello --wait -- echo Hello',
        'desk$ wn job list',
        'desk$ wn job logs hello',
      ],
      'Without --wait, a job leaves with the next sync. A build must see one version of the files, so ' +
        'give it a fresh folder with exactly the committed ones:',
      ['desk$ wn job submit --at HEAD --wait -- echo Building'],
      'A trigger does that for each change. wn status and wn log show the results:',
      ['desk$ wn job submit --name ci --on . -- echo Testing'],
    ],
  },
];

export function findHelpTopic(word: string): HelpTopic | undefined {
  return HELP_TOPICS.find(({ name, synonyms }) => name === word || synonyms.includes(word));
}
