/** A cloud for `scale-osism` whose Nova follows what is done on the manager. */
import type { Clients } from '../../../../../src/context.ts';
import type { Fleet } from '../../../../../src/modules/openstack/fleet/cloud.ts';
import { hypervisor, server } from '../../../../support/builders.ts';
import { FakeCloud } from '../../../../support/fake-cloud.ts';
import type { OsismManager } from '../../support/osism-manager.ts';

type Manager = Pick<OsismManager, 'host' | 'told' | 'install'>;

const OPENSTACK = `#!/bin/sh
shift 2
case $* in 'network agent list --host hv1 '*) printf 'agent-1\\nagent-2\\n' ;; *) echo "$*" >>"$HOME/state/told" ;; esac`;

export class ScaledCloud extends FakeCloud {
  /** Whether hv1 still has to be deployed. */
  isNew = false;
  readonly clients: Partial<Clients>;
  readonly #manager: Manager;

  constructor(manager: Manager) {
    super([hypervisor('hv1'), hypervisor('hv2')], [server('a', 'hv1')]);
    this.#manager = manager;
    manager.install('openstack', OPENSTACK);
    this.clients = {
      cloud: this,
      host: (name) => (name === 'manager1' ? manager.host : this.host(name)),
      optionsOf: () => ({ pollMs: 1, projects: { fragile: 'never' } }),
    };
  }

  override async fleet(): Promise<Fleet> {
    const fleet = await super.fleet();
    const told = this.#manager.told.join('\n');
    const isListed = this.isNew ? told.includes('apply nova -l hv1') : !told.includes('service delete');
    return { ...fleet, hypervisors: fleet.hypervisors.filter(({ name }) => name !== 'hv1' || isListed) };
  }
}
