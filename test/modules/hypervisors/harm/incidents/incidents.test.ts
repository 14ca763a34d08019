/** What belongs to one incident, what a claim quiets, and which ways on are offered. */

import { expect, it } from 'vitest';
import type { Breaker } from '../../../../../src/core/breakers/breakers.ts';
import { renderSections } from '../../../../../src/core/reports/render-text.ts';
import { formatText } from '../../../../../src/core/reports/text.ts';
import { causedBy } from '../../../../../src/modules/hypervisors/harm/breakers/causes.ts';
import {
  incidentHeadline,
  incidentItem,
} from '../../../../../src/modules/hypervisors/harm/incidents/describe-incident.ts';
import {
  type HostFailure,
  type IncidentFacts,
  isInHand,
  listIncidents,
  listTroubledHosts,
} from '../../../../../src/modules/hypervisors/harm/incidents/incidents.ts';
import { listWaysOn } from '../../../../../src/modules/hypervisors/harm/incidents/ways-on.ts';
import { ALL_REBOOTS } from '../../../../../src/modules/hypervisors/names/breakers.ts';
import { CHECKS_FAILED } from '../../../../../src/modules/hypervisors/names/reason.ts';
import { Verdict } from '../../../../../src/modules/hypervisors/names/verdict.ts';
import type { HostDid } from '../../../../../src/modules/hypervisors/tables/reboots.ts';
import type { LostServer } from '../../../../../src/modules/hypervisors/tables/watched-servers.ts';

const KERNEL = '6.1.0-51-amd64';
const AT = Date.UTC(2027, 0, 12, 23);
const CLAIM = { by: 'kim', reason: 'main board', since: AT + 1, until: Infinity };
const LOST: LostServer = {
  id: 'a1',
  name: 'web',
  work: 'moved',
  hypervisor: 'hv1',
  since: AT,
  noticedAt: AT,
  run: 'r',
  symptom: { kind: 'stopped' },
  isBlamed: true,
  kernel: KERNEL,
};

function failure(name: string, more: Partial<HostFailure> = {}, at = AT): HostFailure {
  const record = {
    at,
    requestedAt: at,
    verdict: Verdict.failed,
    why: `${name} has lost memory`,
    kernel: KERNEL,
    run: 'r',
    took: [],
  };
  return { name, record, hasServersOff: false, canResume: true, ...more };
}

function stop(name: string, ...faults: string[]): [string, Breaker] {
  return [
    name,
    { state: 'open', since: AT, why: name, ...(faults.length > 0 && { causes: causedBy(faults) }) },
  ];
}

const FIRST_RING = {
  failures: [failure('hv1')],
  breakers: new Map([stop(`kernel ${KERNEL}`, `failure hv1 ${KERNEL}`)]),
};
const TOO_MANY = { failures: [failure('hv1')], breakers: new Map([stop(ALL_REBOOTS, 'failure hv1')]) };
const LOSS = {
  lost: [LOST],
  breakers: new Map([stop(ALL_REBOOTS), stop(`kernel ${KERNEL}`)]),
  disabledAfterLoss: ['hv1'],
};

function derive(facts: Partial<IncidentFacts>) {
  return listIncidents({ breakers: new Map(), ...facts });
}

it.for<[string, Partial<IncidentFacts>, string[]]>([
  ['a failed host', { failures: [failure('hv1')] }, ['resume']],
  ['a host whose run is gone', { failures: [failure('hv1', { canResume: false })] }, ['compute']],
  ['a fault that may pass', { ...FIRST_RING, failures: [failure('hv1', { isLeftToDaemon: true })] }, []],
  ['a failure in the first ring', FIRST_RING, ['resume', 'go-back']],
  ['the same after a claim', { ...FIRST_RING, claimOf: () => CLAIM }, ['reset-breaker', 'go-back']],
  ['too many failures', TOO_MANY, ['resume', 'reset-breaker']],
  ['a lost server', LOSS, ['reset-breaker reset-breaker compute', 'go-back']],
  [
    'a lost server that runs again',
    { ...LOSS, lost: [{ ...LOST, fate: 'settled' }] },
    ['reset-breaker reset-breaker compute', 'go-back'],
  ],
  [
    'a stopped QEMU',
    { breakers: new Map([stop('update qemu 7.2'), stop('patch-notices')]) },
    ['reset-breaker'],
  ],
])('%s is one incident with at most two ways on', ([, facts, ways]) => {
  const verbs = derive(facts).map((incident) =>
    listWaysOn(incident).map((way) => way.map(({ command }) => command?.split(' ')[1]).join(' ')),
  );

  expect(verbs).toEqual([ways]);
});

it('does not tie the stop of all work to the acquittal of a QEMU', () => {
  const brings = { previousKernel: KERNEL, added: ['qemu 7.2'], kept: [] };
  const [incident] = derive({
    lost: [{ ...LOST, brings }],
    breakers: new Map([stop(ALL_REBOOTS), stop('update qemu 7.2')]),
  });

  expect(
    listWaysOn(incident!)
      .flat()
      .map(({ label }) => label),
  ).toEqual([
    'To let other work and a corrected version go on',
    'If the update was not at fault, lift the stop',
  ]);
});

it('warns of a rejected kernel on a failed host that has come up with it', () => {
  const repair = { kind: 'healed', failedAt: AT, since: AT + 1, isEnabled: false } as const;
  const [incident] = derive({ failures: [failure('hv1', { isKernelRejected: true, repair })] });

  expect(formatText(incidentItem(incident!).text, 'UTC')).toContain('That kernel is rejected');
});

const FINDINGS = { faults: 'the unit ovs.service has failed', acceptable: ['unit:ovs.service'] };

function failedChecks(name: string): HostFailure {
  const facts = { finding: `${name} failed its checks. The unit ovs.service has failed` };
  const { record } = failure(name);
  return failure(name, {
    record: { ...record, reason: { code: 'checks-failed', facts }, findings: FINDINGS },
  });
}

function print(facts: Partial<IncidentFacts>): string[] {
  const items = derive(facts).map(incidentItem);
  return renderSections([{ key: 'attention', items }], { zone: 'UTC' }).slice(1);
}

it('tells what has failed, offers the repair first, and leaves rare remedies to `why`', () => {
  expect(print({ failures: [failedChecks('hv1')] })).toEqual([
    'hv1  The unit ovs.service has failed. The host was rebooted into kernel 6.1.0-51 on Tue 12 Jan 2027. It is disabled and has no running servers.',
    '     After repairing it:  nightshift resume hv1',
    '     Other choices:       nightshift why hv1',
  ]);
});

it('gives each host of an item a line', () => {
  expect(print({ failures: ['hv1', 'hv2'].map(failedChecks) }).slice(0, 2)).toEqual([
    expect.stringMatching(
      /^hv1 and hv2 {2}hv1 was rebooted .* has failed\. The host is disabled and has no running servers\.$/,
    ),
    expect.stringMatching(/^ {13}hv2 was rebooted /),
  ]);
});

it('needs fewer than 200 words for three hosts that have failed in different ways', () => {
  const failures = [failedChecks('hv1'), failure('hv2'), failure('hv3', { hasServersOff: true })];

  expect(print({ failures }).join(' ').split(/\s+/).length).toBeLessThan(200);
});

it.for([`kernel ${KERNEL}`, ALL_REBOOTS, 'update qemu 1:7.2+dfsg-7+deb12u19, libvirt 9.0.0-4+deb12u2'])(
  'fits the stop "%s" and its cause into a subject',
  (name) => {
    for (const hosts of [['hv01'], ['hv01', 'hv02'], ['hv01', 'hv02', 'hv03']]) {
      const breakers = new Map([stop(name, ...hosts.map((host) => `failure ${host}`))]);
      const [incident] = derive({ breakers, failures: hosts.map((host) => failure(host)) });

      expect(`[nightshift] ${incidentHeadline(incident!)}`).toMatch(/^(?=.* stopped: .* failed$).{1,78}$/);
    }
  },
);

it('keeps an unrelated failure apart from a stop', () => {
  const incidents = derive({ ...LOSS, failures: [failure('hv2')] });

  expect(incidents.map(({ troubles, stops }) => [listTroubledHosts(troubles), stops.length])).toEqual([
    [['hv1'], 2],
    [['hv2'], 0],
  ]);
});

it.for<[string, Partial<HostFailure['record']>, string[][]]>([
  ['in the same way joins', {}, [['hv1', 'hv2']]],
  ['in another way stays apart from', { why: 'hv2 has lost a disk' }, [['hv1'], ['hv2']]],
  ['with another kernel stays apart from', { kernel: '6.1.0-50-amd64' }, [['hv1'], ['hv2']]],
])('a host that has failed %s the one whose failure has stopped the update', ([, change, hosts]) => {
  const [first, second] = [failure('hv1', { hasServersOff: true }), failure('hv2')];
  const facts = { before: '1 server is stopped', finding: first.record.why };
  const failures = [
    { ...first, record: { ...first.record, reason: { code: CHECKS_FAILED, facts } } as const },
    { ...second, record: { ...second.record, ...change } },
  ];

  expect(derive({ ...FIRST_RING, failures }).map(({ troubles }) => listTroubledHosts(troubles))).toEqual(
    hosts,
  );
});

it('names twenty like failures in one short item', () => {
  const names = Array.from({ length: 20 }, (_, i) => `hv${i + 10}`);
  const texts = derive({ failures: names.map((name) => failure(name)) }).map((incident) =>
    formatText(incidentItem(incident).text, 'UTC'),
  );

  expect(texts).toHaveLength(1);
  for (const name of names) expect(texts[0]).toContain(name);
  expect(texts[0]!.split(' ').length).toBeLessThan(70);
});

it.for<[string, boolean, Partial<IncidentFacts>, string[]?]>([
  ['a known failure', true, { failures: [failure('hv1')] }],
  ['a stop that holds no other host', true, FIRST_RING],
  ['a stop that holds another host', false, FIRST_RING, ['hv2']],
  ['a stop of all work', false, TOO_MANY],
  ['a later failure', false, { failures: [failure('hv1', {}, AT + 2)] }],
  ['servers that are off', false, { failures: [failure('hv1', { hasServersOff: true })] }],
  ['a lost server', false, { lost: [LOST] }],
])('a claim quiets %s: %s', ([, expected, facts, waiting = []]) => {
  expect(
    derive({ ...facts, claimOf: () => CLAIM }).map((incident) => isInHand({ ...incident, waiting })),
  ).toEqual([expected]);
});

it.for<[HostDid, sentence: string, advice: string]>([
  ['failed-installation', 'It has failed to install kernel 6.1.0-51.', 'The host is disabled'],
  ['stayed-up', 'It stayed up when it was to reboot for kernel 6.1.0-51 on', 'It has not booted the update'],
  ['booted-other-kernel', 'The host was rebooted for kernel 6.1.0-51 on', 'Its boot loader'],
  ['booted-update', 'The host was rebooted into kernel 6.1.0-51 on', 'has no running servers.'],
])('tells what a host did after "%s", and advises on that', ([hostDid, sentence, advice]) => {
  const { record } = failure('hv1');
  const [incident] = derive({ failures: [failure('hv1', { record: { ...record, hostDid } })] });

  const text = formatText(incidentItem(incident!).text, 'UTC');

  expect(text).toContain(sentence);
  expect(text).toContain(advice);
});
