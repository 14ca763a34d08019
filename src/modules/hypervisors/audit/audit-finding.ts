/** What an audit can find. The kinds and the field names appear in JSON, so they must not change. */

/** Worst first, each with its singular and plural. */
export const AUDIT_KINDS = {
  'cell down': ['cell that is down', 'cells that are down'],
  error: ['server in ERROR', 'servers in ERROR'],
  orphan: ['orphaned allocation', 'orphaned allocations'],
  resize: ['unconfirmed resize', 'unconfirmed resizes'],
  stuck: ['server that is stuck in a migration', 'servers that are stuck in a migration'],
  down: ['compute service that is down', 'compute services that are down'],
  undrained: ['hypervisor that could not be drained', 'hypervisors that could not be drained'],
  overfull: ['hypervisor above its capacity', 'hypervisors above their capacity'],
  untouchable: ['hypervisor that can never be emptied', 'hypervisors that can never be emptied'],
  kernel: [
    'hypervisor whose next kernel is unknown or unusable',
    'hypervisors whose next kernel is unknown or unusable',
  ],
  disabled: ['disabled hypervisor', 'disabled hypervisors'],
  pinned: [
    'hypervisor with servers that cannot be migrated',
    'hypervisors with servers that cannot be migrated',
  ],
} as const;

export type AuditKind = keyof typeof AUDIT_KINDS;

export const KINDS_WORST_FIRST = Object.keys(AUDIT_KINDS) as AuditKind[];

export function compareAuditKinds(a: AuditKind, b: AuditKind): number {
  return KINDS_WORST_FIRST.indexOf(a) - KINDS_WORST_FIRST.indexOf(b);
}

export type AuditAdvice = {
  /** Whom to ask or what to repair before changing anything. */
  readonly first?: string;
  /** The command that shows the details. */
  readonly look?: string;
  /** The command that repairs the problem. */
  readonly repair?: string;
};

export function createAuditAdvice(advice: {
  readonly firstStep?: string | undefined;
  readonly inspectCommand?: string;
  readonly repairCommand?: string | undefined;
}): AuditAdvice {
  return { first: advice.firstStep, look: advice.inspectCommand, repair: advice.repairCommand };
}

export type AuditFinding = AuditAdvice & {
  readonly kind: AuditKind;
  /** Unique within its kind, and stable as long as the problem persists. */
  readonly id: string;
  /** Name for people to read. */
  readonly subject: string;
  readonly why: string;
  /** Start of the problem, if the cloud reports it; ISO 8601 in UTC. */
  readonly since?: string;
};

/** Kinds that were not checked, with the reason. */
export type UncheckedKinds = Readonly<Partial<Record<AuditKind, string>>>;
