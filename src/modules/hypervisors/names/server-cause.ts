/**
 * Why a server blocks its hypervisor: a code with its facts. `obstacles/servers/describe-server-cause.ts` puts them into words.
 * Codes and the names of facts are stored and are part of the JSON, so never rename them.
 */

/** `says` is where and how a drain policy is stated, such as `nightshift:drain = stop`. */
export type ServerCause =
  /** An operation is in progress. */
  | { readonly code: 'busy'; readonly status: string; readonly task?: string }
  | { readonly code: 'locked' }
  | { readonly code: 'in-error' }
  | { readonly code: 'in-rescue' }
  | { readonly code: 'unconfirmed-resize' }
  /** It would have to be stopped or migrated cold, and Nova refuses both for a paused server. */
  | { readonly code: 'paused'; readonly way: Interruption; readonly says: string }
  /** QEMU activates the disks of a migrated guest only when it runs. Before version 10, it aborts if they move again first. */
  | {
      readonly code: 'moved-while-paused';
      /** Nova does not show that its own project has paused it. */
      readonly isPausedByOthers?: true;
    }
  /** `devices` are those of `Server.pinned`. `noColdMigration`: why the cold migration that it asks for is impossible. */
  | { readonly code: 'device'; readonly devices: readonly string[]; readonly noColdMigration?: string }
  /** Its server group allows no other hypervisor, however much room there is. */
  | { readonly code: 'group'; readonly group: string; readonly policy: 'affinity' | 'anti-affinity' }
  /** It could be migrated, but fits nowhere else, even if all other servers of its hypervisor are restarted in place. */
  /** `zone` is that of its hypervisor, if the cloud has several. No server is moved to another. */
  | { readonly code: 'no-room'; readonly zone?: string | undefined }
  /** `message` is Nova's explanation of the latest failure. */
  | { readonly code: 'keeps-failing'; readonly message?: string }
  /** The server would be interrupted while another `member` of its cluster is not running. */
  | { readonly code: 'member-down'; readonly member: string; readonly status: string }
  /** The server and another `member` of its cluster would be shut down for the same reboot. */
  | { readonly code: 'members-together'; readonly member: string }
  /** It would have to be interrupted, but Nightshift needs it. Without a `tie`, its drain policy is the reason. */
  | { readonly code: 'runs-nightshift'; readonly tie?: ServerCause }
  /** Its drain policy asks for an interruption, after which it starts only with the secret of its vTPM. */
  | { readonly code: 'needs-secret' }
  | { readonly code: 'policy-ask'; readonly says: string }
  | { readonly code: 'policy-not-allowed'; readonly way: Interruption; readonly says: string }
  /** Its owner allows a shutdown, which a site that asks owners carries out only after a notice period. */
  | { readonly code: 'policy-needs-notice'; readonly says: string }
  | { readonly code: 'policy-never'; readonly says: string; readonly isSiteRule?: boolean }
  | { readonly code: 'policy-invalid'; readonly says: string; readonly valid: readonly string[] }
  /** Its hypervisor is to be reinstalled. `why` continues the name of the server. */
  | { readonly code: 'would-be-erased'; readonly why: string }
  | { readonly code: 'cell-down' }
  /** Only its cell's database has it. */
  | { readonly code: 'orphaned' }
  | { readonly code: 'unknown-status'; readonly status: string };

type Interruption = 'cold' | 'stop';

/** Why a server is in the way, and what a campaign can do about that. */
export type BlockingFacts = {
  readonly cause: ServerCause;
  /** Its owner's consent to a restart would get a drain past it. Owners are asked only with `owners.ask`. */
  readonly canAsk: boolean;
  /** A campaign disables the hypervisor and waits for this server. Otherwise it skips the hypervisor. */
  readonly isAwaited: boolean;
};

/** Sites match this text with the option `movable`, so never reword it. */
export const KEEPS_FAILING = 'live migration keeps failing';

/** With this text in the option `movable`, a site says that Nightshift's user can read these secrets. Never reword it. */
export const VTPM_SECRET = 'secret of a vTPM';

/** With this text in the option `movable`, a site says that its guests can do without such a port. Never reword it. */
export const DIRECT_PORT = 'SR-IOV port';

/** With this text in the option `movable`, a site says that its QEMU survives a further move. Never reword it. */
export const MOVED_WHILE_PAUSED = 'paused since its last migration';
