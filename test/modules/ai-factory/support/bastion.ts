/**
 * The bastion of an AI Factory: a real OpenSSH server with its own home directory. The platform-setup.sh of
 * its bundles, kubectl and openstack are small scripts that behave as documented.
 */
import {
  appendFileSync,
  chmodSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import type { Host } from '../../../../src/core/hosts/host.ts';
import { type SshHosts, sshHosts } from '../../../../src/core/hosts/ssh/ssh.ts';
import type { ObtainedBundle } from '../../../../src/modules/ai-factory/bundles/bundle.ts';
import { wordsSent } from '../../../support/detached-requests.ts';
import { type Sshd, startQuickSshd } from '../../../support/sshd.ts';
import { sha256, tgz } from '../clients/bundles/tar-maker.ts';

export const VAULT_PASSWORD = "correct horse $taple's";

const SETUP = `#!/usr/bin/env bash
set -eu
[ -n "\${VAULT_PASSWORD-}" ] || read -rsp 'Vault password: ' VAULT_PASSWORD || exit 1
[ "$VAULT_PASSWORD" = "$(cat "$HOME/vault")" ] || { echo 'ERROR! Decryption failed'; exit 4; }
[ -r "\${INVENTORY:-./inventory.yml}" ] || { echo 'no inventory'; exit 1; }
echo "$(cat manifest.txt) $*" >>"$HOME/acts"
while [ -e "$HOME/busy" ]; do sleep 0.05; done
[ ! -e "$HOME/restarts" ] || kill -9 $PPID $$
if grep -qsxF -- "$*" "$HOME/broken"; then
  echo 'fatal: [control0]: FAILED! => {"msg": "no space left on device"}'
  exit 2
fi
[ -e "$HOME/idle" ] || echo "$(cat manifest.txt) $*" | tr ' ' _ >>"$HOME/running"
echo 'control0 : ok=12 changed=3 unreachable=0 failed=0'
`;

const KUBECTL = `#!/bin/sh
case "$*" in
*jsonpath*) echo 2.3.9; cat "$HOME/running" 2>/dev/null || true ;;
*) cat "$HOME/kubectl-$2" ;;
esac
`;

const OPENSTACK = `#!/bin/sh
[ "$OS_CLOUD" = prod ] || { echo 'Missing value auth-url required for auth plugin password' >&2; exit 1; }
case "$*" in *'--format value'*) echo 2.3.9; cat "$HOME/running" 2>/dev/null; exit 0 ;; esac
printf '+----+\\n| ID |\\n+----+\\n| 1  |\\n+----+\\n'
`;

/** The images on a controller. */
const SSH = `#!/bin/sh
echo 2.3.9; grep -s -e --upgrade "$HOME/running" || true
`;

const NODES = `NAME     STATUS   ROLES           AGE   VERSION
mgmt-0   Ready    control-plane   90d   v1.33.4+k3s1
mgmt-1   Ready    <none>          90d   v1.33.4+k3s1
`;
const PODS = `NAMESPACE       NAME                    READY   STATUS      RESTARTS      AGE
iaas-console    iaas-console-6d4b-x2    2/2     Running     1 (3d ago)    20d
kube-system     helm-install-traefik    0/1     Completed   0             90d
`;

/** As releases come: flat, with a list of its checksums. */
export function factoryBundle(version: string): Buffer {
  const files = [
    { name: 'manifest.txt', body: version },
    { name: 'scripts/platform-setup.sh', body: SETUP, mode: 0o755 },
  ];
  const sums = files.map(({ name, body }) => `${sha256(body)}  ${name}\n`).join('');
  return tgz(...files, { name: 'SHA256SUMS', body: sums });
}

export class Bastion {
  readonly sshd: Sshd;
  readonly #hosts: SshHosts;
  /** Each command that came from outside. */
  readonly asked: string[] = [];

  static async start(): Promise<Bastion> {
    return new Bastion(await startQuickSshd(['Subsystem sftp internal-sftp']));
  }

  private constructor(sshd: Sshd) {
    this.sshd = sshd;
    this.#hosts = sshHosts({
      user: sshd.user,
      key: sshd.userKey,
      knownHosts: [sshd.knownHosts()],
      addresses: { bastion: `127.0.0.1:${sshd.port}` },
    });
    for (const folder of ['bin', 'bundles', 'site/keyrings', 'site/assets'])
      mkdirSync(this.file(folder), { recursive: true });
    this.write('vault', VAULT_PASSWORD);
    this.write('env', this.env(), 0o600);
    this.write('site/inventory.yml', 'all: {}\n');
    this.write('site/assets/kubeconfig', '$ANSIBLE_VAULT;1.1;AES256\n');
    for (const name of ['cinder', 'cinder-backup', 'glance'])
      this.write(`site/keyrings/ceph.client.${name}.keyring`, '[client]\n');
    this.write('bin/kubectl', KUBECTL, 0o755);
    this.write('bin/openstack', OPENSTACK, 0o755);
    this.write('bin/ssh', SSH, 0o755);
    this.write('kubectl-nodes', NODES);
    this.write('kubectl-pods', PODS);
  }

  file(name: string): string {
    return join(this.sshd.dir, name);
  }

  write(name: string, text: string | Buffer, mode = 0o644): void {
    writeFileSync(this.file(name), text);
    chmodSync(this.file(name), mode);
  }

  remove(name: string): void {
    rmSync(this.file(name), { force: true });
  }

  /** What a site writes into its `envFile`. */
  env(): string {
    return `VAULT_PASSWORD='${VAULT_PASSWORD.replaceAll("'", `'\\''`)}'
INVENTORY=${this.file('site/inventory.yml')}
KEYRINGS_DIR=${this.file('site/keyrings')}
ASSETS_DIR=${this.file('site/assets')}
OS_CLOUD=prod
PATH=${this.file('bin')}:$PATH
`;
  }

  /** As watch-announcements leaves it: the archive, and where it is. */
  deliver(version: string): Pick<ObtainedBundle, 'version' | 'sha256' | 'delivered'> {
    const name = `bundles/ai-factory-${version}.tar.gz`;
    const archive = factoryBundle(version);
    this.write(name, archive);
    const delivered = { host: 'bastion', path: this.file(name), at: '2026-11-24T09:00:00.000Z' };
    return { version, sha256: sha256(archive), delivered };
  }

  /** This command of platform-setup.sh fails from now on. */
  break(...args: readonly string[]): void {
    appendFileSync(this.file('broken'), `${args.join(' ')}\n`);
  }

  /** From now on, platform-setup.sh succeeds without changing anything. */
  idle(): void {
    this.write('idle', '');
  }

  mend(): void {
    this.remove('broken');
  }

  /** What platform-setup.sh was run for, with the version of its bundle. */
  commands(): readonly string[] {
    return existsSync(this.file('acts')) ? readFileSync(this.file('acts'), 'utf8').trim().split('\n') : [];
  }

  readonly host: Host = {
    run: (argv, options) => {
      this.asked.push(wordsSent(argv, options).join(' '));
      return this.#hosts.host('bastion').run(argv, options);
    },
  };

  close(): void {
    this.#hosts.close();
    this.sshd.stop();
  }
}
