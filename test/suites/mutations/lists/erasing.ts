/** Bugs in the guards that keep disks and queues from being erased while they hold data. */
import { mutantsOf } from '../mutant.ts';

const HYPERVISORS = 'src/modules/hypervisors';
const STEPS = `${HYPERVISORS}/reboot/maintenance/steps`;
const HOLDS_DATA = 'test/modules/hypervisors/machine/holds-data.test.ts';
const DRAINS = 'test/modules/hypervisors/nights/erasing.system.test.ts';

export const ERASING = [
  ...mutantsOf(
    `${HYPERVISORS}/machine/holds-data.ts`,
    [HOLDS_DATA],
    [
      ['a host with a server holds no data', 'if (staying.length > 0)', 'if (false)'],
      ['a host with an allocation holds no data', 'if (reasons.length > 0)', 'if (false)'],
      ['a domain that Nova lists elsewhere is erased', 'domains.names.length > explained', 'false'],
      ['a libvirt that was not asked has no domains', 'findings.push(domains);', ';'],
      ['one entry of keeps permits erasing every service', '!keeps.includes(service)', 'keeps.length === 0'],
      ['a stopped database is erased', 'if (found.length > 0)', 'if (false)'],
    ],
  ),
  ...mutantsOf(
    `${HYPERVISORS}/machine/probes/service-files.ts`,
    ['test/modules/hypervisors/machine/probes/service-files.test.ts'],
    [
      ['a folder that cannot be read is empty', ' || echo closed', ''],
      ['a probe that was cut off has found nothing', '!lines.includes(END)', 'false'],
    ],
  ),
  ...mutantsOf(
    `${HYPERVISORS}/machine/probes/defined-domains.ts`,
    [HOLDS_DATA],
    [
      ['stopped domains are not listed', '({ all }) => all.list', '({ list }) => list'],
      ['another libvirt than that of the site is asked', 'listDomains !== LIST_DOMAINS', 'false'],
      ['a libvirt that was not found has no domains', 'guests.notAsked === undefined', 'true'],
    ],
  ),
  ...mutantsOf(
    `${STEPS}/check-data.ts`,
    [DRAINS],
    [
      ['a host is erased that could not be checked', 'erases === undefined || isErased', 'true'],
      ['the new system must pass the checks of the old one', ' || isErased ?', ' ?'],
    ],
  ),
  ...mutantsOf(
    `${STEPS}/plan-maintenance.ts`,
    [DRAINS],
    [
      ['a host is drained that cannot be erased', 'if (data.refusal !== undefined)', 'if (false)'],
      ['whileEmpty runs above stopped servers', 'moveStopped !== undefined ||', 'true ||'],
    ],
  ),
  ...mutantsOf(
    `${STEPS}/drain-for-maintenance.ts`,
    [DRAINS],
    [
      ['a host with a domain is reported as drained', 'whyNotErasable ?? ', ''],
      [
        'whileEmpty runs above a server that was stopped during the drain',
        ' ?? whyStoppedAreInTheWay(ctx, servers)',
        '',
      ],
    ],
  ),
  ...mutantsOf(
    `${STEPS}/maintenance-commands.ts`,
    [DRAINS],
    [['the host is not checked right before it is erased', 'isErased: index > 0', 'isErased: true']],
  ),
  ...mutantsOf(
    `${STEPS}/open-maintenance.ts`,
    [DRAINS],
    [['a host is erased unchecked without moveStopped', 'options.erases !== undefined &&', 'false &&']],
  ),
  ...mutantsOf(
    'src/modules/ai-factory/steps/provision-node.ts',
    ['test/modules/ai-factory/steps/provision-node.test.ts'],
    [['a node is provisioned without the proof that it holds no data', 'erases: { keeps },', '']],
  ),
  ...mutantsOf(
    'src/modules/osism/steps/osism-plan.ts',
    ['test/modules/osism/jobs/upgrade-osism.test.ts'],
    [['the queues of a skipped service are deleted', 'whyQueuesStay(command, done)', 'undefined']],
  ),
];
