/** Asks the nodes what they run, through the manager's Ansible, so that Nightshift needs no access to them. */
import { REPOSITORY } from './survey.ts';

/** The lines that each node has printed; null if it could not be asked. */
export type NodeAnswers = Readonly<Record<string, readonly string[] | null>>;

/**
 * Prints a line for each running container: its name, the id of its image, the id of the newest image of the same
 * repository and OpenStack release that the node has pulled, and that release.
 *
 * After `set --`, $1 is the name, $2 the image id, $3 the image reference, and $4 the release, which may be missing.
 * `docker images` lists the newest image first, and `%.12s` keeps only that first short id.
 */
export const IMAGE_PROBE = `
command -v docker >/dev/null || exit 0
label=de.osism.release.openstack
ids=$(docker ps -q) || exit
for id in $ids; do
  set -- $(docker inspect -f '{{.Name}} {{.Image}} {{.Config.Image}} {{index .Config.Labels "de.osism.release.openstack"}}' $id)
  [ $# -ge 3 ] || exit
  reference=\${3%@*}
  images=$(docker images -q --filter "reference=\${reference%:*}" \${4:+--filter label=$label=$4}) || exit
  running=\${2#sha256:}
  printf '%s %.12s %.12s %s' "\${1#/}" $running "\${images:-$running}" "$4"
  echo
done`;

/** Prints those of the roles whose service is running on the node. */
export function deploymentProbe(roles: readonly string[]): string {
  return `
for role in ${roles.join(' ')}; do
  case $role in
    kubernetes|k3s-upgrade) systemctl is-active k3s k3s-node ;;
    clusterapi) docker exec osism-kubernetes kubectl get namespace capi-system ;;
    *) systemctl is-active docker-compose@$role $role ;;
  esac >/dev/null 2>&1 && echo $role
done
exit 0`;
}

/** Passes its arguments to Ansible. Without .vault_pass, it gets the password from /ansible-vault.py, as OSISM does. */
const RUN_ANSIBLE = `[ -e ${REPOSITORY}/environments/.vault_pass ] || export VAULT=/ansible-vault.py; exec /run-ansible.sh kolla "$@"`;

/** The command for the manager that runs a probe on the nodes. `limit` may be quoted for OSISM's workers. */
export function onNodes(probe: string, limit = 'all'): readonly string[] {
  const hosts = ['generic', '-l', limit.replace(/^(['"])(.*)\1$/, '$2'), '--forks', '50'];
  // Newer versions of Ansible read an argument that begins and ends with a brace as JSON, hence the space.
  const task = ['-m', 'shell', '-a', ` {% raw %}${probe}\n{% endraw %}`];
  return ['docker', 'exec', 'osism-ansible', 'sh', '-c', RUN_ANSIBLE, 'nodes', ...hosts, ...task];
}

export function parseNodeAnswers(output: string): NodeAnswers {
  const answers: Record<string, string[] | null> = {};
  let lines: string[] | null = null;
  for (const line of output.split('\n').map((rawLine) => rawLine.trim())) {
    const [, host, result] = /^(\S+) \| ([A-Z]+)\b/.exec(line) ?? [];
    if (host !== undefined) {
      lines = result === 'CHANGED' || result === 'SUCCESS' ? [] : null;
      answers[host] = lines;
    } else if (line !== '') lines?.push(line);
  }
  return answers;
}
