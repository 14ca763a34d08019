/**
 * The codes for why a run gives up a hypervisor before its reboot. A `Reason` (see `reason.ts`) pairs such a code with a
 * sentence that says what was found. The obstacles that plans and views show have their own codes, in `ReasonFacts`.
 */

/** These values are stored in journals, so never rename them. */
export type ObstacleCode =
  | 'cancelled'
  | 'step-failed'
  /** The reboot would not end within the maintenance window. */
  | 'window'
  /** The health check of the cloud has failed. */
  | 'unhealthy'
  /** A check of the host, of its roles or of its updates has failed. */
  | 'not-ready'
  /** Its boot loader has passed over the kernel that the update has installed. */
  | 'kernel-ignored'
  | 'not-empty'
  /** Its alerts could not be silenced, or a `holdOff` command has failed. */
  | 'hold-off-failed'
  /** The drain has ended early, for a reason that has no code of its own. */
  | 'drain-stopped'
  /** A step has stored only a sentence. */
  | 'unexplained'
  | 'enabled-by-others'
  | 'records-unreadable'
  /** Its servers do not fit elsewhere at the moment. */
  | 'no-room'
  /** A live migration began, and then failed or made no progress. */
  | 'migration-failed'
  /** Nova found no target for a live migration. */
  | 'migration-refused'
  /** A live migration failed because Cinder or Neutron is down. */
  | 'outage'
  /** A server has left, but Placement has kept its allocation. The next drain finds that to be a stale record. */
  | 'allocation-left'
  /** A server that was moved or restarted has been harmed on another hypervisor. This ends the night. */
  | 'server-lost'
  | RepeatedFailureCode
  /** Somebody has disabled the hypervisor under another reason. */
  | 'taken-over'
  /** It stays disabled until its servers have ended or may be restarted. */
  | 'waiting'
  /** The hypervisor has got a deadline during its wait, so its blocking servers will be restarted after a notice. */
  | 'restart-due'
  /** Somebody else has rebooted the hypervisor, or has removed it from Nova. */
  | 'no-reboot-needed'
  /** The mail relay has accepted no question to the owners of its servers. */
  | 'question-not-sent'
  /** Its servers have not ended in time, and their owners have not agreed to a stop. */
  | 'waited-in-vain';

/** Live migrations have failed so often that campaigns now treat a server as one that cannot be moved. */
export type RepeatedFailureCode =
  /** Its migrations to several targets have failed, so the server itself is the cause. */
  | 'server-keeps-failing'
  /** The cause is elsewhere. Usually Nova finds no target. */
  | 'drain-keeps-failing';

/** Whether a live migration was the obstacle. Another try may well succeed. */
export function isMigrationFailure(
  code: string | undefined,
): code is 'outage' | 'migration-failed' | 'migration-refused' {
  return code === 'outage' || code === 'migration-failed' || code === 'migration-refused';
}

export function isRepeatedFailure(code: ObstacleCode | undefined): code is RepeatedFailureCode {
  return code === 'server-keeps-failing' || code === 'drain-keeps-failing';
}
