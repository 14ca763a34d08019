/** The section of the manual that explains each obstacle. */
import { type ManualPlace, manualPath } from '../../../core/console/manual/places.ts';
import type { ReportSection } from '../../../core/reports/report.ts';
import type { Reason } from '../names/reason.ts';
import type { ServerCause } from '../names/server-cause.ts';

type ObstacleCode = Reason['code'] | ServerCause['code'];

/** It has the obstacles that no other section is about. */
const OVERVIEW: ManualPlace = 'docs/guides/troubleshoot.md#why-is-a-hypervisor-not-patched';

const CODES_BY_PLACE: Readonly<Record<ManualPlace, readonly ObstacleCode[]>> = {
  'docs/concepts.md#dry-runs-and-arming': ['not-armed'],
  'docs/concepts.md#windows-and-schedules': ['window'],
  'docs/guides/drain.md': ['in-maintenance'],
  'docs/reference/maintenances.md#servers-in-an-outage': ['outage-ahead'],
  'docs/reference/stops.md#claims': ['room-claimed'],
  'docs/jobs/reboot-hypervisors.md#install-updates': [
    'updates-unknown',
    'kernel-held',
    'update-held',
    'update-not-allowed',
    'new-release',
  ],
  'docs/guides/required-fixes.md#qemu-and-libvirt-in-a-container': ['older-guests'],
  'docs/jobs/reboot-hypervisors.md#will-the-deadline-be-met': ['out-of-reach'],
  'docs/guides/return-to-service.md#after-a-failed-update-or-reboot': ['reboot-failed'],
  'docs/guides/troubleshoot.md#a-campaign-makes-plans-but-changes-nothing': [
    'breaker-open',
    'no-safe-target',
  ],
  'docs/guides/rings.md': ['ring'],
  'docs/guides/capacity.md': ['no-room', 'room-later', 'room-in-pieces', 'capacity-missing'],
  'docs/guides/health-checks.md#an-update-takes-a-cpu-feature-away': ['cpu-feature-lost'],
  'docs/guides/gpu-nodes.md#ask-the-owners': [
    'policy-ask',
    'no-relay',
    'relay-fails',
    'too-many-waits',
    'enabled-during-wait',
    'awaiting-turn',
  ],
  'docs/guides/gpu-nodes.md#announce-a-restart': ['restart-planned', 'new-reply'],
  'docs/guides/gpu-nodes.md#notify-owners': ['notice-period', 'policy-needs-notice'],
  'docs/guides/drain-policies.md': ['policy-never', 'policy-not-allowed', 'policy-invalid'],
  'docs/reference/unmovable-servers.md#servers-that-nova-cannot-live-migrate': ['device', 'needs-secret'],
  'docs/reference/unmovable-servers.md#servers-that-block-a-hypervisor': [
    'locked',
    'in-error',
    'in-rescue',
    'unconfirmed-resize',
    'resized-away',
    'paused',
    'moved-while-paused',
    'group',
  ],
  'docs/guides/troubleshoot.md#live-migrations-that-fail': ['keeps-failing', 'drain-failed', 'no-departures'],
  'docs/guides/health-checks.md#which-kernel-boots-next': ['kernel-pinned'],
  'docs/guides/bad-kernel.md': ['awaits-kernel', 'kernel-cleared', 'harmed-guests'],
  'docs/guides/reinstall.md': ['would-be-erased', 'not-erasable'],
  'docs/reference/stops.md': ['disabled-after-loss'],
  'docs/guides/host-roles.md': ['host-role'],
  'docs/guides/controllers.md': ['not-scheduled', 'unverified'],
  'docs/guides/deploy.md#on-servers-of-the-cloud-that-it-patches': ['runs-nightshift'],
};

const PLACES = new Map<string | undefined, ManualPlace>(
  Object.entries(CODES_BY_PLACE).flatMap(([place, codes]) =>
    codes.map((code) => [code, place as ManualPlace] as const),
  ),
);

export function manualOnObstacle(code: string | undefined): ManualPlace {
  return PLACES.get(code) ?? OVERVIEW;
}

export function readMoreAction(code: string | undefined): { label: string; path: string } {
  return { label: 'Read the manual', path: manualPath(manualOnObstacle(code)) };
}

/** Adds a link to the manual to each obstacle in a section. */
export function withReadMore({ items = [], ...section }: ReportSection): ReportSection {
  return {
    ...section,
    items: items.map((item) => ({ ...item, actions: [...(item.actions ?? []), readMoreAction(item.code)] })),
  };
}
