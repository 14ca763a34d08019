/** Bugs that would leave something out of a history, or a list of servers out of date: each writer is removed in turn. */
import { mutantsOf } from '../mutant.ts';

const TESTS = 'test/modules/hypervisors';
const WRITERS = `${TESTS}/outlook/history/writers.system.test.ts`;
const EVENTS = `${TESTS}/outlook/history/events.test.ts`;
const CLAIMS = `${TESTS}/outlook/history/read-history.test.ts`;
const NOTES = `${TESTS}/outlook/history/notes.system.test.ts`;
const LOOK = `${TESTS}/watch/watch-servers.test.ts`;

/** What is lost, the file, the beginning of the call, and the test if that is not `WRITERS`. */
const CALLS: readonly (readonly [string, string, string, string?])[] = [
  [
    'a disabling',
    'machine/compute-service/steps/switch-service',
    "recordAct(ctx, scope, name, { code: 'disabled'",
  ],
  [
    'an enabling',
    'machine/compute-service/steps/switch-service',
    "recordAct(ctx, scope, name, { code: 'enabled'",
  ],
  ['a move or a shutdown', 'drain/steps/record-move', 'recordAct('],
  ['the new place of a server', 'drain/steps/record-move', 'changeServer(scope,'],
  ['the state after a start', 'drain/steps/record-move', 'changeServer({'],
  ['a start', 'drain/stop-and-start/steps/start-again', 'recordAct('],
  ['an installation', 'updates/install/steps/update-host', 'recordAct('],
  ['a pin', 'updates/pins/steps/change-pin', "recordAct(ctx, scope, name, { code: 'pinned'"],
  ['the end of a pin', 'updates/pins/steps/change-pin', "recordAct(ctx, scope, name, { code: 'unpinned'"],
  ['a reboot', 'reboot/steps/guard-hypervisor-reboot', 'recordAct('],
  ['an erasure', 'reboot/reinstall/steps/record-erasure', 'recordAct('],
  ['a failed erasure', 'reboot/steps/record-outcome', 'recordErasureEvent('],
  ['an outcome', 'reboot/steps/record-outcome', 'recordOutcomeEvent('],
  ['a reset', 'reboot/steps/recovery/reset-host', 'recordAct(', `${TESTS}/nights/recovery.test.ts`],
  ['a checked boot', 'reboot/boot-checks/steps/verify-boot', 'recordHostBoot('],
  ['the checks of an unrequested boot', 'reboot/boot-checks/steps/judge-new-boot', 'addHostEvent('],
  ['a silence', 'harm/crashed-machines/steps/watch-machine', 'addHostEvent(scope, name, change.outage.at'],
  ['the end of a silence', 'harm/crashed-machines/steps/watch-machine', 'addHostEvent(scope, name, silence'],
  ['a crash', 'harm/crashed-machines/steps/watch-machine', 'addHostEvent(scope, name, outage.at'],
  ['the boot after a crash', 'harm/crashed-machines/steps/watch-machine', 'recordHostBoot('],
  ['harm to a server', 'harm/steps/record-harm', 'addServerEvent('],
  ['the rejection of a kernel', 'harm/breakers/steps/reject-kernel', 'addHostEvent('],
  ['a notice', 'notices/mails/steps/record-entry', 'addServerEvent('],
  ['a boot between two checks', 'tables/steps/record-seen', 'addBootEvent('],
  ['a new need', 'tables/steps/record-seen', "addHostEvent(scope, name, at, { at, code: 'checked'"],
  [
    'the removal from Nova',
    'tables/steps/record-seen',
    "addHostEvent(scope, name, at, { at, code: 'left-nova'",
  ],
  [
    'a night that leaves a host out',
    'campaign/reports/steps/record-night',
    'setHostEvent(',
    `${TESTS}/jobs/reboot-holds.test.ts`,
  ],
  ['the plan of a maintenance', 'reboot/maintenance/steps/stored-row', 'recordPlan('],
  ['the end of a maintenance', 'reboot/maintenance/steps/stored-row', 'recordRowChanges('],
  ['a maintenance that is given up', 'reboot/maintenance/steps/stored-row', 'recordFinish('],
  ['new dates', 'reboot/maintenance/steps/begin-outage', 'recordPlan('],
  ['a loss of power', 'reboot/maintenance/steps/record-changes', 'recordServer(scope, after', EVENTS],
  ['a call-off', 'actions/maintenance', 'recordChange({'],
  ['a claim', 'actions/claims', "recordDeed(context, [hypervisor], { code: 'claimed'", CLAIMS],
  ['the end of a claim', 'actions/claims', "recordDeed(context, [hypervisor], { code: 'unclaimed'", CLAIMS],
  ['an action on a run', 'outlook/history/clients/record-action', 'recordDeed(context, concerned'],
  ["a job's note", 'outlook/history/clients/record-notes', 'recordNote(scope', NOTES],
  ['the hosts of a killed run', 'outlook/history/clients/record-action', 'recordNotes(context', NOTES],
  ['an evacuation', 'watch/watch-servers', 'addEvacuation(scope', LOOK],
  ['a migration that was given up', 'watch/watch-servers', 'countHostEvent(scope', LOOK],
];

export const RECORD = CALLS.flatMap(([lost, file, call, test = WRITERS]) =>
  mutantsOf(
    `src/modules/hypervisors/${file}.ts`,
    [test],
    [[`${lost} is not recorded`, call, call.replace(/^\w+/, '(async (..._: unknown[]) => {})')]],
  ),
);
