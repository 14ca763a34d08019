/** The templates of mails about an owner's list, with examples. */
import { parseInstants } from '../../../../common/time/instant.ts';
import type { MailTemplates } from '../../../../core/mail/owner-mail.ts';
import { ListMailSchema } from '../../../openstack/owners/owner-list.ts';
import type { ListEntry } from '../../names/list-entry.ts';
import { toListMail } from './list-mail.ts';
import {
  fromMaintenanceData,
  fromRestartData,
  type MaintenanceMailData,
  RebootSchema,
  type RestartMailData,
  RestartSchema,
} from './site-templates.ts';

declare module '../../../../core/mail/owner-mail.ts' {
  interface TemplateData {
    readonly 'reboot-consent': MaintenanceMailData;
    readonly 'reboot-notice': MaintenanceMailData;
    readonly 'restart-notice': RestartMailData;
  }
}

const RESTART = {
  id: '3f2a',
  name: 'gpu-a',
  cause: 'device',
  from: '2026-11-26T22:30:00.000Z',
  until: '2026-11-29T05:00:00.000Z',
  lastChoice: '2026-11-30T22:30:00.000Z',
  isRenewed: false,
  declined: null,
};

const GPU = {
  id: '3f2a',
  name: 'gpu-a',
  projectId: 'alpha',
  why: 'PCI device',
  outlook: null,
  status: 'ACTIVE',
  instead: null,
} as const;
const WHY = '6.1.0-18 runs, 6.1.0-28 boots next';
const DEADLINE = '2026-12-08T23:00:00.000Z';
const ASKED = { ...GPU, how: 'ask' } as const;
const RESCUED = {
  ...ASKED,
  name: 'web-1',
  why: 'in rescue mode',
  status: 'RESCUE',
  instead: {
    text: 'End the rescue mode, so that the server can be moved.',
    command: 'openstack server unrescue 3f2a',
  },
} as const;

const CONSENT: MaintenanceMailData = {
  owner: { name: null, by: 'metadata' },
  hypervisor: 'hv19',
  why: WHY,
  servers: [ASKED],
  hypervisors: [{ name: 'hv19', why: WHY, deadline: DEADLINE, servers: [ASKED] }],
  reminder: false,
  earliest: '2026-11-26T23:00:00.000Z',
  deadline: DEADLINE,
};
const REBOOTS = {
  one: CONSENT,
  several: {
    ...CONSENT,
    hypervisor: '',
    why: '',
    servers: [ASKED, RESCUED],
    hypervisors: [ASKED, RESCUED].map((server, i) => ({
      name: `hv${19 + i}`,
      why: WHY,
      deadline: DEADLINE,
      servers: [server],
    })),
    reminder: true,
  },
  notice: {
    ...CONSENT,
    hypervisors: [],
    owner: { name: 'alpha', by: 'project' },
    servers: (['live', 'cold', 'stop'] as const).map((how) => ({
      ...GPU,
      name: `app-${how}`,
      how,
      outlook: 'usually deleted within days',
    })),
  },
} satisfies Readonly<Record<string, MaintenanceMailData>>;

const GPU_A = { id: '3f2a', name: 'gpu-a', project: 'genomics', address: '172.16.105.23' };
const GPU_B = { id: '91c4', name: 'gpu-b', project: 'genomics', address: '172.16.105.24' };
const { from, until } = parseInstants(RESTART, { from: true, until: true });
const [DOWN_FROM, DOWN_UNTIL] = [Date.UTC(2026, 10, 26, 23, 12), Date.UTC(2026, 10, 26, 23, 19)];
const LISTS: Readonly<Record<string, readonly ListEntry[]>> = {
  restart: [GPU_A, GPU_B].map((server) => ({
    kind: 'restart',
    server,
    cause: 'device',
    from,
    until,
    minutes: 10,
  })),
  question: fromMaintenanceData(REBOOTS.several),
  request: [
    { kind: 'request', server: GPU_A, cause: 'locked', by: until },
    { kind: 'request', server: GPU_B, cause: 'unconfirmed-resize', by: until },
  ],
  outcome: [
    { kind: 'running-again', server: GPU_A, downFrom: DOWN_FROM, downUntil: DOWN_UNTIL },
    { kind: 'delayed', server: GPU_B, from: Date.UTC(2026, 10, 27, 22, 30), until },
  ],
  outage: [GPU_A, GPU_B].map((server) => ({
    kind: 'outage',
    server,
    how: 'stop',
    from: Date.UTC(2026, 10, 28, 4, 30),
    until: Date.UTC(2026, 10, 28, 18),
    reason: 'The power is cut',
  })),
  failure: [
    { kind: 'still-down', server: GPU_A, downFrom: DOWN_FROM },
    { kind: 'harmed', server: GPU_B, noticedAt: DOWN_UNTIL },
  ],
};

const maintenanceAsList = (data: MaintenanceMailData, zone: string) =>
  ({ name: 'server-list', data: toListMail(fromMaintenanceData(data), zone) }) as const;

export default {
  'server-list': {
    schema: ListMailSchema,
    examples: Object.fromEntries(
      Object.entries(LISTS).map(([name, entries]) => [name, toListMail(entries, 'UTC')]),
    ),
  },
  'reboot-consent': { schema: RebootSchema, fallback: maintenanceAsList, examples: REBOOTS },
  'reboot-notice': {
    schema: RebootSchema,
    fallback: maintenanceAsList,
    examples: { notice: REBOOTS.notice, one: REBOOTS.one, several: REBOOTS.several },
  },
  'restart-notice': {
    schema: RestartSchema,
    fallback: (data, zone) => ({ name: 'server-list', data: toListMail(fromRestartData(data), zone) }),
    examples: {
      one: { servers: [RESTART] },
      declined: { servers: [{ ...RESTART, declined: { until: DEADLINE, why: 'The update is urgent.' } }] },
      spare: { servers: [{ ...RESTART, name: 'web-2', cause: 'spare' }] },
      several: {
        servers: [RESTART, { ...RESTART, id: '91c4', name: 'web-1', cause: 'no-room', lastChoice: null }],
      },
    },
  },
} satisfies Partial<MailTemplates>;
