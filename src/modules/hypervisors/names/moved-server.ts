/** What a drain remembers of each server that it has touched. */

/** A server that a drain has tried to move or stop. */
export type MovedServer = {
  readonly id: string;
  readonly name: string;
  readonly by: 'live' | 'cold' | 'stop';
  /** Its newest action before we asked it to stop; only for `by: 'stop'`. */
  readonly action: string | null;
  /** It was in ERROR before the drain, so its state afterwards says nothing about the hypervisor. */
  readonly wasInError?: true;
  /** How it was lost during its migration, as a sentence about the server. */
  readonly lost?: string;
};
