/** The alarm about missing signs of life begins with what to do, and says each thing once. */

import { expect, it } from 'vitest';
import { incidentSection } from '../../../../src/modules/hypervisors/harm/incidents/describe-incident.ts';
import { listIncidents } from '../../../../src/modules/hypervisors/harm/incidents/incidents.ts';
import { suspicionMail } from '../../../../src/modules/hypervisors/harm/signs/describe-signs.ts';
import type { Suspect } from '../../../../src/modules/hypervisors/tables/watched-servers.ts';

const SUSPICION: Suspect['suspicion'] = {
  kind: 'not-back',
  missing: ['heartbeat'],
  noticedAt: 0,
  told: 'nobody',
};

it.each([
  [['web-1'], 'web-1'],
  [['web-1', 'web-2', 'web-3'], 'web-1, web-2 and web-3'],
])('asks operators to check %j, and gives each finding and command once', (names, servers) => {
  const suspects = names.map(
    (name) => ({ id: name, name, hypervisor: 'hv1', work: 'moved', suspicion: SUSPICION }) as Suspect,
  );
  const incidents = incidentSection(listIncidents({ suspects, breakers: new Map() }));

  const { text } = suspicionMail({ operators: ['ops@example.org'], zone: 'UTC' }, suspects, incidents);

  expect(text.split(', although')[0]).toBe(`Action needed: check ${servers}`);
  const phrases = names.flatMap((name) => [`${name} seems to hang`, `console log show ${name}`]);
  for (const phrase of [...phrases, 'memory balloon']) expect(text.split(phrase), phrase).toHaveLength(2);
});
