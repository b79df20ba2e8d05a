/**
 * What the roster must be, and what must become of each note. It follows the guide to members, and
 * learns only from exit codes and from the files in the folders. It uses no code of `src`.
 */
import type { SimMachine } from '../../world.js';

export const ROLES = ['reader', 'writer', 'admin', 'owner'] as const;
export type Role = (typeof ROLES)[number];

export interface Member {
  readonly name: string;
  readonly kind: 'person' | 'ci';
  role: Role;
  state: 'active' | 'expired' | 'removed';
  /** True if the membership ends when the next day begins. */
  isTemporary: boolean;
}

export interface Device {
  readonly machine: SimMachine;
  /** Null for a guest, whom `sponsor` has let in, or else the server. */
  readonly member: Member | null;
  readonly sponsor?: Device;
  /** The shut-out device whose old secret this one has joined with. */
  readonly heirOf?: Device;
  /** The files of the tickets and invitations that its user has seen. */
  readonly secrets: string[];
  /** The devices of whose end this one has heard through a command of its own. */
  readonly hasEnded: Set<Device>;
  /** True once it is removed, alone or with its member, its secret or its sponsor. */
  isRemoved: boolean;
}

/** A file that one device has committed once. */
export interface Note {
  readonly path: string;
  readonly author: Device;
  /** The devices of whose end the author had heard. They must never get this note. */
  readonly hiddenFrom: Set<Device>;
  /** The names of the remotes that have taken it. */
  readonly places: Set<string>;
  /** The devices that were known to somebody who has synced the note with the bucket. */
  readonly sealedFor: Set<Device>;
  /** With `open`, the note may stay or go, but all copies must agree. */
  fate: 'stays' | 'open' | 'void';
}

export type RosterCommand =
  | { readonly verb: 'add' | 'set'; readonly member: Member; readonly role: Role }
  | { readonly verb: 'remove' | 'devices'; readonly member: Member };

export type Verdict = 'done' | 'vote' | 'refused';

export const rankOf = (role: Role): number => ROLES.indexOf(role);

const proposalOf = (command: RosterCommand): string =>
  [command.verb, command.member.name, 'role' in command ? command.role : ''].join(' ');

export class StaffModel {
  readonly members: Member[] = [];
  readonly devices: Device[] = [];
  readonly notes: Note[] = [];
  /** By proposal, the devices that have voted for it. */
  readonly votes = new Map<string, Device[]>();

  /** True between a removal that exits with 3 and its repetition. The group may not know of it yet. */
  isRemovalUndecided = false;

  get owners(): Member[] {
    return this.members.filter(({ role, state }) => role === 'owner' && state === 'active');
  }

  get present(): Device[] {
    return this.devices.filter((device) => this.mayRead(device));
  }

  get shutOut(): Device[] {
    return this.devices.filter((device) => !this.mayRead(device));
  }

  devicesOf(member: Member): Device[] {
    return this.devices.filter((device) => device.member === member && !device.isRemoved);
  }

  /** These devices, and the guests whose rights depend on them. */
  withGuests(devices: readonly Device[]): Device[] {
    return this.devices.filter((one) => devices.includes(one.sponsor ?? one) && !one.isRemoved);
  }

  mayRead({ member, isRemoved }: Device): boolean {
    return !isRemoved && (member?.state ?? 'active') === 'active';
  }

  mayWrite(device: Device): boolean {
    return this.mayRead(device) && device.member?.role !== 'reader';
  }

  notesIn({ machine }: Device): Note[] {
    return this.notes.filter(({ path }) => machine.has(path));
  }

  /** The devices of which this copy has a log. */
  devicesKnownTo({ machine }: Device): Device[] {
    const idOf = (other: Device): string => JSON.parse(other.machine.read('.wn/config')).device;
    return this.devices.filter((other) => machine.has(`.wn/logs/${idOf(other)}`));
  }

  /** A copy that has a note has all that the note's author had then, and so each end of a right. */
  endsKnownTo(device: Device): Set<Device> {
    const heard = this.notesIn(device).flatMap(({ hiddenFrom }) => [...hiddenFrom]);
    return new Set([...device.hasEnded, ...heard]);
  }

  /** The table "Who may do what" of the design. */
  verdictOn(by: Device, command: RosterCommand): Verdict {
    const { member: actor } = by;
    const { member, verb } = command;
    if (actor?.kind !== 'person' || !this.mayRead(by) || member.state === 'removed')
      return 'refused';
    const rank = Math.max(rankOf(member.role), 'role' in command ? rankOf(command.role) : 0);
    if (actor === member && verb === 'devices') return 'done';
    if (actor === member && actor.role === 'owner')
      return this.owners.length > 1 ? 'done' : 'refused';
    if (actor === member && verb === 'remove') return 'done';
    if (actor.role === 'owner' && rank === rankOf('owner')) {
      const voters = [by, ...(this.votes.get(proposalOf(command)) ?? [])];
      const count = new Set(voters.map((one) => one.member)).size;
      return count > this.owners.length / 2 ? 'done' : 'vote';
    }
    return rankOf(actor.role) > Math.max(rank, rankOf('writer')) ? 'done' : 'refused';
  }

  addVote(by: Device, command: RosterCommand): void {
    const votes = this.votes.get(proposalOf(command)) ?? [];
    if (!votes.some(({ member }) => member === by.member))
      this.votes.set(proposalOf(command), [...votes, by]);
  }

  /** The devices whose notes count no longer, unless the author of the command can fetch them. */
  losingWrite(command: RosterCommand): Device[] {
    const devices = this.devicesOf(command.member);
    const all = this.withGuests(devices);
    if (command.verb === 'remove') return all;
    if (command.verb !== 'set' || rankOf(command.role) >= rankOf(command.member.role)) return [];
    return command.role === 'reader' ? all : all.filter((one) => !devices.includes(one));
  }

  apply(by: Device, command: RosterCommand): void {
    const { member } = command;
    const owners = this.owners.length;
    const losing = this.losingWrite(command);
    this.remove(
      by,
      losing.filter((one) => command.verb === 'remove' || one.member === null),
    );
    if (command.verb === 'add') this.members.push(member);
    if (command.verb === 'remove') member.state = 'removed';
    if (command.verb === 'set') member.role = command.role;
    if (this.owners.length !== owners) this.votes.clear();
  }

  remove(by: Device, devices: readonly Device[]): void {
    for (const device of devices) {
      device.isRemoved = true;
      if (!devices.includes(by)) by.hasEnded.add(device);
    }
    for (const [proposal, voters] of this.votes) {
      const left = voters.filter(({ isRemoved }) => !isRemoved);
      if (left.length > 0) this.votes.set(proposal, left);
      else this.votes.delete(proposal);
    }
  }

  /** Of these authors' notes, only those that are safe must still stay. */
  risk(authors: readonly Device[], isSafe: (note: Note) => boolean): void {
    for (const note of this.notes)
      if (note.fate === 'stays' && authors.includes(note.author) && !isSafe(note))
        note.fate = 'open';
  }

  /** An expired member gets its rights back, and may then read all that it has missed. */
  renew(member: Member): void {
    Object.assign(member, { state: 'active', isTemporary: false });
    for (const device of this.devicesOf(member)) {
      for (const { hiddenFrom } of this.notes) hiddenFrom.delete(device);
      for (const { hasEnded } of this.devices) hasEnded.delete(device);
    }
  }
}
