/** The status of a hypervisor as the API and the views show it, and the names of its states. */

import { z } from 'zod';
import { type RecordOf, Strings, Timestamp } from '../../../../common/record-type.ts';
import { formatInstants, type Parsed, parseInstants } from '../../../../common/time/instant.ts';
import { OBSTACLE_INSTANTS, ObstacleSchema } from '../../obstacles/obstacle-types.ts';

/** The most urgent state comes first. */
export const HYPERVISOR_STATES = [
  'failed',
  'down',
  'unknown',
  'in-progress',
  'claimed',
  'disabled',
  'needs-reboot',
  'up-to-date',
] as const;

/** The states as people read them. They tell more cases apart than the released values of `state`. */
export const HYPERVISOR_LABELS = [
  'failed',
  'down',
  'unknown',
  'in-progress',
  'in-maintenance',
  'blocked',
  'skipped',
  'disabled',
  'needs-update',
  'needs-reboot',
  'rebooted',
  'up-to-date',
] as const;

export const HypervisorStatusSchema = z
  .object({
    name: z.string(),
    state: z.enum(HYPERVISOR_STATES),
    label: z
      .enum(HYPERVISOR_LABELS)
      .describe('The state of the hypervisor. `shownAs` has the words that operators read'),
    shownAs: z
      .string()
      .optional()
      .describe('The state as `nightshift hypervisors` displays it, such as planned'),
    why: z.string(),
    patched: z
      .boolean()
      .describe('Whether a recent check has shown that the hypervisor runs the newest versions on offer'),
    otherUpdates: z
      .int()
      .optional()
      .describe(
        'The number of pending security updates, if none of them needs a reboot. Such a hypervisor has the label needs-update, but counts as patched',
      ),
    newSystem: z
      .string()
      .optional()
      .describe(
        'The system with which the hypervisor is to be reinstalled, if it needs a reboot only for that',
      ),
    obstacles: z.array(ObstacleSchema).describe('What keeps the hypervisor from being rebooted and patched'),
    unpatchedSince: Timestamp.optional().describe(
      'When Nightshift first found that the hypervisor needs this reboot',
    ),
    plannedFor: Timestamp.optional().describe(
      'When the hypervisor should be back from its reboot, if the forecast has a date for it',
    ),
    run: z.string().optional().describe('The run that recorded this state of the hypervisor'),
    zone: z.string().optional(),
    aggregates: Strings,
    roles: z
      .string()
      .optional()
      .describe("A description of the hypervisor's other roles, such as Ceph OSDs. Absent if it has none"),
    servers: z
      .int()
      .optional()
      .describe(
        'The number of servers on the hypervisor when a job last counted them. Absent if servers have been moved from or to it since then',
      ),
    kernel: z
      .string()
      .optional()
      .describe('The kernel version that the hypervisor is running. Absent if it is unknown'),
    stoppedKernel: z
      .object({ kernel: z.string(), isRunning: z.boolean(), bootsNext: z.boolean(), isRejected: z.boolean() })
      .optional()
      .describe('A kernel whose breaker is open, if the hypervisor is running it or would boot it next'),
    bootedAt: Timestamp.optional(),
    seenAt: Timestamp.describe('When a job last read the state of the hypervisor from the cloud'),
  })
  .meta({ id: 'Hypervisor' });

const INSTANTS = {
  unpatchedSince: true,
  plannedFor: true,
  bootedAt: true,
  seenAt: true,
  obstacles: OBSTACLE_INSTANTS,
} as const;

type HypervisorJson = RecordOf<typeof HypervisorStatusSchema>;
export type HypervisorStatus = Parsed<HypervisorJson, typeof INSTANTS>;

export function hypervisorAsJson(status: HypervisorStatus): HypervisorJson {
  return formatInstants(status, INSTANTS);
}

export function parseHypervisor(json: HypervisorJson): HypervisorStatus {
  return parseInstants(json, INSTANTS);
}

/** The part of the status that hypervisors and controllers have in common. */
export type MachineStatus = Pick<
  HypervisorStatus,
  | 'name'
  | 'label'
  | 'why'
  | 'patched'
  | 'obstacles'
  | 'unpatchedSince'
  | 'otherUpdates'
  | 'stoppedKernel'
  | 'newSystem'
>;

type LabelledStatus = Pick<HypervisorStatus, 'label'> &
  Partial<
    Pick<HypervisorStatus, 'state' | 'patched' | 'otherUpdates' | 'plannedFor' | 'obstacles' | 'newSystem'>
  >;

/** The label as the verdict of a note, such as `needs reboot`. */
export function stateAsNoteVerdict({ label }: LabelledStatus): string {
  return label.replaceAll('-', ' ');
}

/** The state as people read it, such as `patched` or `needs reboot`. */
export function stateName(status: LabelledStatus): string {
  if (isShownAsPlanned(status)) return 'planned';
  const label = displayedLabel(status);
  if (label === 'needs-reboot' && status.newSystem !== undefined) return 'needs reinstalling';
  return label === 'up-to-date' || label === 'rebooted' ? 'patched' : stateAsNoteVerdict({ label });
}

/** A hypervisor that the latest run has skipped is planned all the same if a later run has a date for it. */
export function isPlanned({ label, plannedFor }: LabelledStatus): boolean {
  return plannedFor !== undefined && (label === 'needs-reboot' || label === 'skipped');
}

/** A claimed hypervisor may have a date after its claim, but its claim is what people must see. */
export function isShownAsPlanned(status: LabelledStatus): boolean {
  return isPlanned(status) && status.state !== 'claimed';
}

/** JSON calls these skipped, but nothing is wrong with them. */
export function awaitsRing({ label, obstacles = [] }: LabelledStatus): boolean {
  return label === 'skipped' && obstacles.length > 0 && obstacles.every(({ code }) => code === 'ring');
}

/** The label whose name people see. A hypervisor is called patched only if it is counted as patched. */
export function displayedLabel(status: LabelledStatus): HypervisorStatus['label'] {
  if (awaitsRing(status)) return 'needs-reboot';
  if (!needsNoWork(status)) return status.label;
  if (status.patched === false) return 'unknown';
  return status.label === 'rebooted' ? 'rebooted' : 'up-to-date';
}

/** Whether the hypervisor is in service, and has no update that a reboot would bring. */
export function needsNoWork({ label, otherUpdates }: LabelledStatus): boolean {
  return label === 'up-to-date' || label === 'rebooted' || otherUpdates !== undefined;
}
