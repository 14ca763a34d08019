/** Bugs in the guards that notice guests without signs of life. */
import { mutantsOf } from '../mutant.ts';

const SOURCE = 'src/modules/hypervisors';
const RULES = ['test/modules/hypervisors/harm/signs'];
const SAMPLES = ['test/modules/hypervisors/harm/trial/guests-to-read.test.ts'];
const NIGHTS = ['test/modules/hypervisors/nights/signs-of-life.system.test.ts'];

export const SIGN_GUARDS = [
  ...mutantsOf(`${SOURCE}/harm/signs/judge-signs.ts`, RULES, [
    ['a heartbeat that stands still counts', ' || seconds === earlier.seconds', ''],
    ['a port in doubt hides a hang', 'certain.length < missing.length', 'false'],
    [
      'a sign that cannot be read is missing',
      'filter((sign) => presence[sign] === false',
      'filter((sign) => !presence[sign]',
    ],
    ['a sign that was never there is missing', 'absent.filter((sign) => expected.includes(sign))', 'absent'],
  ]),
  ...mutantsOf(`${SOURCE}/harm/signs/sign-stops.ts`, RULES, [
    ['one guest stops a tried kernel', 'isOfTrial(guest, evidence) ?', 'true ?'],
    ['two harmful moves stop only their hosts', 'byMoves, 1,', 'byMoves, 2,'],
  ]),
  ...mutantsOf(`${SOURCE}/harm/doubts/weigh-doubts.ts`, RULES, [
    [
      'a failed boot beside a good one stops the kernel',
      '[...previous[1], ...guests]',
      '[...previous[1], ...guests].filter(hasNotBooted)',
    ],
    ['two silent guests of a trial stop nothing', 'weighSilenceOfTrial,', ''],
    ['no number of silent guests stops a tried update', 'weighLaterSilence,', ''],
    ['a large cloud needs more silent guests than its sample has', 'weighSilenceOfKind,', ''],
    ['a trial ignores the ports that only Neutron calls down', 'weighPortsOfTrial,', ''],
    ['a host that connects no port gets further guests', 'weighPortsOfHost,', ''],
    ['migrations go on while most ports stay down', 'weighPortsOfDay,', ''],
  ]),
  ...mutantsOf(`${SOURCE}/harm/doubts/hosts-in-doubt.ts`, RULES, [
    ['a host with a silent guest counts for its ring', "findings.includes('silent') ||", ''],
  ]),
  ...mutantsOf(`${SOURCE}/harm/breakers/causes.ts`, RULES, [
    ['another guest undoes a reset', 'breaker?.lastReset;', 'undefined;'],
  ]),
  ...mutantsOf(
    `${SOURCE}/harm/lost-servers/blame-losses.ts`,
    ['test/modules/hypervisors/watch'],
    [['a ring sees a guest crash, and goes on', 'hasLostQemuOnTrial(loss, machines)', 'false']],
  ),
  ...mutantsOf(`${SOURCE}/watch/watch-between-runs.ts`, NIGHTS, [
    [
      'a ring does not look while it waits',
      'listHourlyGuests({ servers, listed, machines, kinds, now })',
      '[]',
    ],
  ]),
  ...mutantsOf(`${SOURCE}/harm/trial/guests-to-read.ts`, SAMPLES, [
    ['a ring ends without another look at its guests', '...listHourlyGuests(watched),', ''],
    ['a paused guest is asked for its diagnostics', 'listed.filter(isGuestRunning)', 'listed'],
    ['the guests of one kind crowd out all others', 'watched.kinds[guest.hypervisor], ', ''],
    ['the guests of an old update crowd out the new one', 'boot ? listVersions', 'false ? listVersions'],
  ]),
  ...mutantsOf(`${SOURCE}/harm/signs/steps/check-signs.ts`, NIGHTS, [
    ['guests keep moving while a heartbeat is late', ' || isAnyGuestLate(scope, settings)', ''],
    ['guests follow each other to an untried kernel without a verdict', 'isInRing || isCutOff', 'isCutOff'],
  ]),
  ...mutantsOf(
    `${SOURCE}/harm/signs/steps/inspect-signs.ts`,
    ['test/modules/hypervisors/nights/silence.system.test.ts'],
    [['the guests of a dead host stop the whole site', 'if (isNewlyMissing && !', 'if (false && !']],
  ),
  ...mutantsOf(`${SOURCE}/harm/signs/steps/record-signs.ts`, NIGHTS, [
    ['a restart acquits the kernel', "if (signs.state === 'alive') await endCause", 'await endCause'],
  ]),
  ...mutantsOf(`${SOURCE}/harm/signs/suspects.ts`, NIGHTS, [
    [
      'nobody hears of a hung guest whose owner gets no mail',
      "!areOwnersMailed && told === 'owners'",
      'false',
    ],
  ]),
  ...mutantsOf(`${SOURCE}/harm/signs/steps/handle-suspects.ts`, NIGHTS, [
    ['a suspected server is moved', '!rows.some(isSuspect)', 'true'],
  ]),
  ...mutantsOf(`${SOURCE}/harm/breakers/steps/stopped-kernels.ts`, NIGHTS, [
    ['the host of a suspected server gets more', ', ...Object.fromEntries(held)', ''],
  ]),
  ...mutantsOf(`${SOURCE}/drain/steps/first-guests-first.ts`, NIGHTS, [
    ['the first guest of a host has no heartbeat', 'arrivals.length < 2', 'true'],
    ['the first guest of a host is paused', '!isGuestRunning(server)', 'server === undefined'],
  ]),
  ...mutantsOf(`${SOURCE}/notices/outcomes/steps/judge-interruption.ts`, NIGHTS, [
    ['a server is called running without evidence', 'isConfirmed ? undefined : true', 'undefined'],
  ]),
];
