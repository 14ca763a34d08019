/**
 * Records what Prometheus's collectors print with the real apt and dnf: `node record.ts NAME=FOLDER...`. Each folder has
 * the scripts of one version of the package prometheus-node-exporter-collectors.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { AptRoot, DnfRoot } from '../../support/package-roots.ts';

const versions = process.argv.slice(2).map((argument) => argument.split('='));
const outputs: Record<string, Record<string, string>> = {};
const packagesAt = (version: string) => ['curl', 'openssl'].map((name) => ({ name, version }));

function record(host: AptRoot | DnfRoot, state: string): void {
  for (const [version, folder = ''] of versions) {
    const scripts = host instanceof AptRoot ? ['apt_info.py', 'apt.sh'] : ['yum.sh'];
    const script = scripts.find((name) => existsSync(join(folder, name)))!;
    // On Red Hat's relatives, yum is a link to dnf.
    host.put(
      '/bin/collector',
      readFileSync(join(folder, script), 'utf8').replace('/usr/bin/yum', 'dnf'),
      0o755,
    );
    const states = (outputs[`${script} of ${version}`] ??= {});
    // The packaged service stores the output whatever the exit code is.
    states[state] = host.shell('APT_CONFIG=$PWD/etc/apt/root.conf collector || true');
  }
}

using apt = new AptRoot();
using dnf = new DnfRoot();
for (const host of [apt, dnf]) {
  host.publish(...packagesAt('1.0-1'));
  host.refresh();
  host.install('curl', 'openssl');
  record(host, 'patched');
  host.publish(...packagesAt('1.0-2'));
  host.refresh();
  record(host, 'pending');
  host.breakMirror();
  host.shell('rm -rf var/cache/dnf var/lib/apt/lists/_*');
  record(host, 'without lists');
  host.put(host === apt ? '/etc/apt/sources.list' : '/etc/dnf/dnf.conf', 'damaged\n');
  record(host, 'failing');
}
writeFileSync(
  join(import.meta.dirname, 'outputs.yaml'),
  stringify(outputs, { lineWidth: 0, blockQuote: 'literal' }),
);
