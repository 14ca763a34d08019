/** The words for the servers of one section of an owner's list. */

export interface ServerWords {
  readonly each: string;
  readonly these: string;
  readonly any: string;
  /** As the object of a sentence. */
  readonly them: string;
  /** Follows "Please start". */
  readonly ifStopped: string;
}

export const ONE_SERVER: ServerWords = {
  each: 'the server',
  these: 'this server',
  any: 'this server',
  them: 'it',
  ifStopped: 'it if it is not running',
};

export const SEVERAL_SERVERS: ServerWords = {
  each: 'each server',
  these: 'these servers',
  any: 'any of these servers',
  them: 'them',
  ifStopped: 'each one that is not running',
};
