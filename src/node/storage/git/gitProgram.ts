/**
 * Git's protocol over a program's standard input and output (gitprotocol-pack(5)). The program is
 * usually the user's `ssh`, which needs no `git` here.
 */
import type { RemoteProgram } from '../../ssh/sshProgram.js';
import {
  advertisementEnd,
  EMPTY_FETCH_REQUEST,
  parseAdvertisement,
  type GitService,
  type GitTransport,
} from './gitProtocol.js';

export class GitProgramTransport implements GitTransport {
  /** A `git-upload-pack` process that has listed its branches and waits for a fetch request. */
  private listing: RemoteProgram | null = null;

  constructor(private readonly startService: (service: GitService) => Promise<RemoteProgram>) {}

  async advertisement(): Promise<Buffer> {
    await this.close();
    const [program, branches] = await this.start('git-upload-pack');
    this.listing = program;
    return branches;
  }

  async fetch(request: Buffer, take: (piece: Buffer) => void): Promise<void> {
    const program = this.listing ?? (await this.start('git-upload-pack'))[0];
    this.listing = null;
    program.write(request);
    await program.finish(take);
  }

  async push(request: Buffer): Promise<Buffer> {
    const [[program, branches]] = await Promise.all([this.start('git-receive-pack'), this.close()]);
    try {
      // Throws for a SHA-256 repository. If it is empty, older servers report its format only here.
      parseAdvertisement(branches);
    } catch (error) {
      program.write(EMPTY_FETCH_REQUEST);
      await program.finish();
      throw error;
    }
    program.write(request);
    return program.finish();
  }

  private async start(
    service: GitService,
  ): Promise<readonly [program: RemoteProgram, branches: Buffer]> {
    const program = await this.startService(service);
    return [program, await program.read(advertisementEnd)];
  }

  /** Ends the waiting `git-upload-pack` process, if any, without fetching. */
  async close(): Promise<void> {
    const program = this.listing;
    this.listing = null;
    program?.write(EMPTY_FETCH_REQUEST);
    await program?.finish();
  }
}
