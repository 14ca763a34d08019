/** The result of one check of a host. */

export type HostCheck = {
  readonly name: string;
  readonly ok: boolean;
  /** What the check has observed, in words. */
  readonly saw: string;
  /** If it failed because of differences that an operator may accept: their names. */
  readonly acceptable?: readonly string[];
  /** It has failed, and waiting will not change that. */
  readonly isFinal?: true | undefined;
  /** What accepting them would mean for servers, in words. */
  readonly cost?: string;
  /** Kernel arguments that the host had before its reboot. They fail no check, but operators are told. */
  readonly lostArguments?: readonly string[];
  /** The operating system that the check of a reinstalled host has seen. */
  readonly system?: string | undefined;
};
