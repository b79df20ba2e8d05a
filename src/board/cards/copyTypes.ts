/**
 * The JSON by which a page keeps its offline copy current. Files are spread over buckets by their
 * ids. The page sends a digest for each bucket, learns the stamps of the files in those that differ,
 * and fetches the files whose stamps it lacks. So the server keeps no state for a page.
 *
 * A position in the logs would be shorter. But a claim, a revocation or a change of `wn.yaml` alters
 * files that no new commit names.
 */
import type { Board, Card, CardSummary, WorkspaceInfo } from './types.js';

export interface CopyIndexRequest {
  /** The `digest` of the `CopyOverview` that the page has. */
  readonly overview: string;
  /** The digests of the buckets that the page has, by their numbers. */
  readonly buckets: readonly string[];
}

/** Leaves out what the page has already. */
export interface CopyIndex {
  /** The number of purges so far. A page deletes its copy when this changes. */
  readonly purges: number;
  readonly overview?: CopyOverview;
  readonly buckets: readonly CopyIndexBucket[];
}

export interface CopyOverview {
  readonly digest: string;
  readonly workspace: WorkspaceInfo;
  /** One for each field that can make columns, without cards. */
  readonly boards: readonly Board[];
  /** How many texts the copy lacks, for each reason. */
  readonly leftOut: { readonly private: number; readonly overLimit: number };
}

export interface CopyIndexBucket {
  readonly number: number;
  readonly digest: string;
  /** By the ids of the files. */
  readonly stamps: Readonly<Record<string, string>>;
}

/** What boards, folders and links need of a file. */
export interface CopiedSummary extends CardSummary {
  /** Changes with everything that the copy has of the file. */
  readonly stamp: string;
  readonly isTask: boolean;
  /** The fields that only the consensus group can change. */
  readonly strongFields?: readonly string[];
  /** Why the copy lacks the file's text. Of a private file it has only the path. */
  readonly leftOut?: keyof CopyOverview['leftOut'];
}

export interface CopiedFile {
  readonly summary: CopiedSummary;
  /** Without its history. Null if it is left out. */
  readonly card: Card | null;
}

/** One item for each requested id, null for a file that is gone. Ends early if it would be large. */
export type CopiedFiles = readonly (CopiedFile | null)[];
