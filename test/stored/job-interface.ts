/** The members of `defineJob` and `ctx` that have been released. The type check fails if one of them disappears. */
import type { Context, defineJob, StepScope } from '../../src/context.ts';

type Ctx = Context<unknown>;
type Callable = (...args: never[]) => unknown;
type Member<Name extends keyof Ctx> = NonNullable<Ctx[Name]>;
type Argument<Name extends keyof Ctx, N extends number> = Parameters<Extract<Ctx[Name], Callable>>[N];
type Result<Fn extends Callable> = Awaited<ReturnType<Fn>>;
type Fleet = Result<Ctx['cloud']['fleet']>;

export type ReleasedMembers = [
  Pick<Parameters<typeof defineJob>[0], 'summary' | 'options' | 'timeoutMs' | 'run'>,
  Pick<
    Ctx,
    | 'options'
    | 'runId'
    | 'trigger'
    | 'acting'
    | 'signal'
    | 'log'
    | 'now'
    | 'step'
    | 'lease'
    | 'release'
    | 'waitUntil'
    | 'sleep'
    | 'approval'
    | 'start'
    | 'call'
    | 'slot'
    | 'mail'
    | 'note'
    | 'report'
    | 'progress'
  >,
  Pick<
    Ctx,
    | 'cloud'
    | 'host'
    | 'http'
    | 'prometheus'
    | 'alertmanager'
    | 'kubernetes'
    | 'osism'
    | 'feed'
    | 'mailbox'
    | 'announcements'
    | 'bundles'
    | 'releaseSite'
    | 'bounces'
    | 'operators'
    | 'letter'
    | 'armed'
    | 'zone'
    | 'window'
    | 'optionsOf'
    | 'ownServer'
    | 'handback'
  >,
  Pick<
    StepScope,
    | 'signal'
    | 'revoked'
    | 'idempotencyKey'
    | 'attempt'
    | 'since'
    | 'resumed'
    | 'now'
    | 'log'
    | 'compute'
    | 'table'
    | 'timers'
    | 'skipped'
    | 'answer'
    | 'hasEnded'
    | 'mail'
  >,
  Pick<
    Argument<'step', 1>,
    'effect' | 'verify' | 'inputs' | 'timeoutMs' | 'verifyTimeoutMs' | 'retry' | 'disruptive'
  >,
  Pick<ReturnType<StepScope['table']>, 'get' | 'all' | 'set' | 'delete'>,
  Pick<StepScope['timers'], 'pause' | 'after' | 'chance'>,
  Pick<Argument<'waitUntil', 1>, 'why' | 'withinMs' | 'everyMs'>,
  Pick<Argument<'approval', 1>, 'question' | 'withinMs' | 'otherwise'>,
  Pick<Result<Ctx['approval']>, 'answer' | 'by' | 'why'>,
  Pick<Result<Ctx['call']>, 'id' | 'state' | 'result' | 'error' | 'notes'>,
  Pick<Argument<'mail', 1>, 'to' | 'subject' | 'text' | 'html' | 'id' | 'thread'>,
  Pick<
    Argument<'note', 0>,
    'subject' | 'verdict' | 'why' | 'evidence' | 'since' | 'until' | 'sheet' | 'lines'
  >,
  Pick<Argument<'report', 0>, 'headline' | 'sheet' | 'lines'>,
  Pick<Member<'trigger'>, 'kind' | 'by' | 'instant'>,
  Pick<Member<'log'>, 'info' | 'warn' | 'error'>,
  Pick<
    Member<'cloud'>,
    | 'fleet'
    | 'service'
    | 'agents'
    | 'cordon'
    | 'uncordon'
    | 'server'
    | 'liveMigrate'
    | 'createServer'
    | 'serversNamed'
    | 'owners'
    | 'projectContacts'
    | 'projectNames'
    | 'deleteServer'
    | 'migrations'
    | 'progress'
    | 'whyMigrationFailed'
    | 'abortMigration'
    | 'forceComplete'
    | 'coldMigrate'
    | 'confirmResize'
    | 'stop'
    | 'start'
    | 'actions'
    | 'allocatedOn'
    | 'bookings'
    | 'devices'
    | 'occupancy'
    | 'health'
  >,
  Pick<Fleet, 'takenAt' | 'hypervisors' | 'servers' | 'groups'>,
  Pick<
    Fleet['hypervisors'][number],
    'name' | 'up' | 'disabled' | 'zone' | 'aggregates' | 'capacity' | 'used' | 'traits'
  >,
  Pick<
    Fleet['servers'][number],
    | 'id'
    | 'name'
    | 'projectId'
    | 'userId'
    | 'hypervisor'
    | 'status'
    | 'task'
    | 'size'
    | 'pinned'
    | 'zone'
    | 'locked'
    | 'metadata'
    | 'tags'
    | 'addresses'
    | 'image'
    | 'createdAt'
    | 'fault'
  >,
  Pick<Result<Ctx['host']>, 'run'>,
  Pick<Result<Ctx['feed']>, 'name' | 'poll'>,
  Pick<Result<Ctx['mailbox']>, 'read' | 'watch'>,
  Pick<Member<'prometheus'>, 'query'>,
  Pick<Member<'alertmanager'>, 'alerts' | 'silence' | 'expire' | 'expireCommands'>,
  Pick<Member<'kubernetes'>, 'list' | 'create' | 'patch'>,
  Pick<Member<'osism'>, 'manager' | 'sequence'>,
  Pick<Member<'announcements'>, 'sources' | 'judge' | 'completed'>,
  Pick<Member<'bundles'>, 'obtain' | 'held' | 'deliver'>,
  Pick<Member<'releaseSite'>, 'names' | 'matrix' | 'inventory' | 'page' | 'keeps' | 'delivers' | 'remindAt'>,
  Pick<Member<'bounces'>, 'address' | 'host'>,
  Pick<Member<'window'>, 'name' | 'times' | 'zone'>,
  Pick<Member<'handback'>, 'write' | 'clear'>,
];

export type MembersAddedInSecondRelease = [
  Pick<Parameters<typeof defineJob>[0], 'title' | 'version' | 'removedSteps' | 'upgradeOptions'>,
  Pick<Ctx, 'predates' | 'fork'>,
  Pick<
    Ctx,
    'inventory' | 'local' | 'secret' | 'redact' | 'bmc' | 'vulnerabilities' | 'issueLinks' | 'scheduleOf'
  >,
  Pick<StepScope, 'cancelled'>,
  Pick<Argument<'step', 1>, 'verifyStops' | 'leavesTrace' | 'machine' | 'formerly' | 'added'>,
  Pick<Argument<'waitUntil', 1>, 'throughCancel'>,
  Pick<Argument<'approval', 1>, 'about' | 'value' | 'secondPerson'>,
  Pick<Argument<'mail', 1>, 'cause'>,
  Pick<Result<Ctx['fork']>, 'id' | 'end'>,
  Pick<Member<'local'>, 'machine' | 'host'>,
  Pick<NonNullable<Result<Member<'bmc'>>>, 'address' | 'status' | 'reset'>,
  Pick<Result<Member<'scheduleOf'>>, 'armed' | 'window' | 'startsWithin'>,
];

/** From 0.3.0 to 0.7.0. */
export type MembersAddedLater = [
  Pick<
    Parameters<typeof defineJob>[0],
    'dryRunNote' | 'hasNoDryRun' | 'layout' | 'overlap' | 'passesOn' | 'restricted'
  >,
  Pick<
    Ctx,
    | 'concurrency'
    | 'consoleUrl'
    | 'fixes'
    | 'hasBegun'
    | 'hasOwnTemplate'
    | 'lacksMail'
    | 'hostRoles'
    | 'isOptionSet'
    | 'outputBytes'
    | 'patchWithin'
    | 'scheduleMail'
    | 'shareLease'
    | 'summarizeJobs'
    | 'withdrawMail'
  >,
  Pick<
    StepScope,
    | 'activityOf'
    | 'describe'
    | 'disputingTime'
    | 'isKnownRun'
    | 'journal'
    | 'markUntraced'
    | 'retriedFor'
    | 'signalParent'
    | 'untraced'
    | 'withdrawEndMail'
  >,
  Pick<
    Argument<'step', 1>,
    | 'cleanup'
    | 'command'
    | 'details'
    | 'failsIfFrozen'
    | 'isSafeAfterDataLoss'
    | 'label'
    | 'name'
    | 'onUnknown'
    | 'patienceMs'
    | 'phase'
    | 'target'
  >,
  Pick<Argument<'waitUntil', 1>, 'label' | 'name' | 'phase' | 'target'>,
  Pick<Argument<'approval', 1>, 'details'>,
  Pick<Result<Ctx['approval']>, 'value'>,
  Pick<Result<Ctx['call']>, 'job'>,
  Pick<
    Argument<'mail', 1>,
    | 'atEnd'
    | 'attachments'
    | 'chat'
    | 'path'
    | 'receipt'
    | 'replyTo'
    | 'reportsFailure'
    | 'revisions'
    | 'wrappedText'
  >,
  Pick<Argument<'note', 0>, 'code'>,
  Pick<Argument<'report', 0>, 'code' | 'sections'>,
  Pick<Member<'trigger'>, 'schedule'>,
  Pick<
    Member<'cloud'>,
    | 'addRouter'
    | 'address'
    | 'agentsOfRouter'
    | 'allServers'
    | 'candidates'
    | 'credentialExpiry'
    | 'disableReasons'
    | 'externalRouters'
    | 'failedGuests'
    | 'failoverHosts'
    | 'hypervisorNames'
    | 'hypervisors'
    | 'inventory'
    | 'mayHaveEncryptedVolume'
    | 'network'
    | 'openMigrations'
    | 'projects'
    | 'recoveringHosts'
    | 'refusesMigrationsAboveCapacity'
    | 'remainingFaults'
    | 'removeRouter'
    | 'routersOn'
    | 'routingAgents'
    | 'serverGroups'
    | 'serversOn'
    | 'serviceStates'
    | 'setOnMaintenance'
    | 'trackedFleet'
    | 'trackedServers'
    | 'unpause'
    | 'unrescue'
    | 'volumesAttachedTwice'
    | 'whyStartFailed'
  >,
  Pick<Fleet['hypervisors'][number], 'physicalRamMb' | 'properties' | 'version'>,
  Pick<
    Fleet['servers'][number],
    | 'bareMetal'
    | 'coldMigration'
    | 'extraRequest'
    | 'hostNeeds'
    | 'isGuestPaused'
    | 'isProjectNameShared'
    | 'pinnedBy'
    | 'poweredOff'
    | 'projectName'
    | 'rejectedBy'
    | 'requiredTraits'
  >,
  Pick<Member<'announcements'>, 'channelVersion'>,
  Pick<Member<'releaseSite'>, 'preReleases'>,
  Pick<Member<'local'>, 'ansibleAccess' | 'hostIn'>,
  Pick<Result<Member<'scheduleOf'>>, 'cron' | 'isDryRun' | 'schedules' | 'zone'>,
];

export type MembersAddedInEighthRelease = [
  Pick<Ctx, 'keepMailsDays' | 'resumes' | 'whyNotSimulated'>,
  Pick<StepScope, 'baseline' | 'messageId' | 'pointOfNoReturn' | 'requestOf'>,
  Pick<Argument<'step', 1>, 'hasPointOfNoReturn'>,
  Pick<Member<'cloud'>, 'diagnostics' | 'domainName' | 'inactivePorts'>,
  Pick<Fleet['hypervisors'][number], 'cloudReservations' | 'cpuInfo' | 'deviceClasses' | 'hardware'>,
  Pick<Fleet['servers'][number], 'flavor' | 'wasMovedWhilePaused'>,
];

export type MembersAddedInNinthRelease = [
  Pick<Member<'cloud'>, 'cpuFeatures' | 'pause'>,
  Pick<Fleet['servers'][number], 'isPausedByOwner'>,
];
