/** Groups commands by purpose, for help and the manual. Each command class names its purpose. */

interface Group {
  readonly title: string;
  /** The usual commands, which come first. The others follow in alphabetical order. */
  readonly usual: readonly string[];
}

const GROUPS = {
  files: {
    title: 'Files and history',
    usual: ['init', 'status', 'commit', 'log', 'diff', 'undo', 'restore', 'conflicts', 'show'],
  },
  sync: {
    title: 'Sync',
    usual: ['up', 'down', 'clone', 'sync', 'remote add', 'schedule', 'serve'],
  },
  people: {
    title: 'People and rights',
    usual: ['pair', 'member add', 'join', 'member list', 'device list', 'device revoke'],
  },
  decisions: { title: 'Decisions', usual: ['anchors add', 'anchors status'] },
  tasks: {
    title: 'Tasks and jobs',
    usual: ['ready', 'claim', 'note', 'close', 'release', 'job submit'],
  },
  care: {
    title: 'Care',
    usual: ['doctor', 'backup', 'restore-backup', 'recover', 'fsck', 'config'],
  },
} as const satisfies Record<string, Group>;

export type CommandPurpose = keyof typeof GROUPS;

interface Described {
  readonly id: string;
  readonly hidden: boolean;
  readonly purpose?: CommandPurpose | undefined;
}

/** Sorts the visible commands into their groups. A command without a purpose goes into "Care". */
export function groupByPurpose<Command extends Described>(
  commands: readonly Command[],
): readonly { readonly title: string; readonly commands: readonly Command[] }[] {
  return Object.entries<Group>(GROUPS).map(([purpose, { title, usual }]) => {
    const rank = ({ id }: Command): number => usual.indexOf(id) + 1 || usual.length + 1;
    const members = commands.filter(
      (command) => !command.hidden && (command.purpose ?? 'care') === purpose,
    );
    return { title, commands: members.sort((a, b) => rank(a) - rank(b)) };
  });
}
