/**
 * Serves a simulated cloud and a mail relay inside the machine on which the tutorial is followed. Writes what a site knows
 * about its cloud to the folder in its argument: `clouds.yaml`, `ssh-key`, `known-hosts`, `relay.pem`, and last `ssh.json`.
 */
import '../../../../src/use-modules.ts';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { SMTPServer } from 'smtp-server';
import { openSimulator } from '../../../../src/simulation/cloud/simulator.ts';
import { selfSignedCertificate } from '../../../../src/simulation/demo/certificate.ts';
import { fasterMachines } from '../../../../src/simulation/demo/fleet.ts';
import { accessFiles } from '../../../../src/simulation/demo/site.ts';

const simulator = await openSimulator({
  seed: 8,
  hypervisors: 8,
  servers: 16,
  aggregates: { pilot: ['hv01'] },
  clock: Date,
  pace: fasterMachines(60),
});
const relay = selfSignedCertificate('relay.example.org');
new SMTPServer({ ...relay, authOptional: true }).listen(25, '127.0.0.1');
const { user, addresses } = simulator.ssh;
const files = {
  ...accessFiles(simulator),
  'relay.pem': relay.cert,
  'ssh.json': JSON.stringify({ user, addresses }),
};
for (const [name, text] of Object.entries(files)) writeFileSync(join(process.argv[2]!, name), text);
