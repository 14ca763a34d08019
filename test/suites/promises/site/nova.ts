/** The ways into the simulated cloud: Nightshift's client, whose requests are recorded, and that of a person. */
import type { Clients } from '../../../../src/context.ts';
import { openStackCloud } from '../../../../src/modules/openstack/api/cloud.ts';
import { readOpenStackSettings } from '../../../../src/modules/openstack/api/settings/settings.ts';
import { SIMULATOR_PASSWORD } from '../../../../src/simulation/cloud/password.ts';
import type { InProcessSimulator } from '../../../../src/simulation/cloud/simulator.ts';
import type { User } from '../../../../src/simulation/cloud/state.ts';

/** An action that Nightshift has asked of Nova, with the state of the server at that moment. */
export interface NovaAction {
  readonly at: number;
  readonly action: string;
  readonly server: string;
  readonly hypervisor: string;
  /** Of that hypervisor. */
  readonly disabledReason?: string | undefined;
  readonly projectId: string;
  readonly wasLocked: boolean;
  readonly wasRunning: boolean;
  /** The server's metadata `nightshift:drain`. */
  readonly policy: string | undefined;
}

/** Nightshift has enabled a hypervisor. */
interface Enabling {
  readonly at: number;
  readonly hypervisor: string;
  /** Why it was disabled. */
  readonly reason: string;
}

type Request = Parameters<InProcessSimulator['inProcess']['exchange']>[0];

const REFUSAL = {
  error: { code: 401, title: 'Unauthorized', message: 'The request you have made requires authentication.' },
};

export function openNova({ world, inProcess, env }: InProcessSimulator, home: string) {
  const actions: NovaAction[] = [];
  const enablings: Enabling[] = [];
  const faults = new Set<'credential expired'>();

  async function exchange(request: Request) {
    if (faults.size > 0) return { status: 401, headers: {}, body: REFUSAL, text: JSON.stringify(REFUSAL) };
    const action = describeAction(request);
    const enabling = describeEnabling(request);
    const answer = await inProcess.exchange(request);
    if (enabling !== undefined && answer.status < 300) enablings.push(enabling);
    if (action !== undefined && answer.status < 300) actions.push(action);
    return answer;
  }

  function describeAction({ url, body = '{}' }: Request): NovaAction | undefined {
    const server = world.server(/\/servers\/([^/]+)\/action$/.exec(url.pathname)?.[1] ?? '');
    return (
      server && {
        at: world.now,
        action: Object.keys(JSON.parse(body))[0]!,
        server: server.id,
        hypervisor: server.host ?? '',
        disabledReason:
          Object.values(world.state.hypervisors).find(({ host }) => host === server.host)?.disabledReason ??
          undefined,
        projectId: server.projectId,
        wasLocked: server.locked,
        wasRunning: server.domain?.running === true,
        policy: server.metadata['nightshift:drain'],
      }
    );
  }

  function describeEnabling({ url, body = '{}' }: Request): Enabling | undefined {
    const id = /\/os-services\/([^/]+)$/.exec(url.pathname)?.[1];
    if (id === undefined || JSON.parse(body).status !== 'enabled') return undefined;
    const host = Object.values(world.state.hypervisors).find(({ serviceId }) => serviceId === id);
    return host?.disabled
      ? { at: world.now, hypervisor: host.name, reason: host.disabledReason ?? '' }
      : undefined;
  }

  function post(path: string, body: object, headers: Request['headers'] = {}) {
    const url = new URL(path, inProcess.authUrl);
    return inProcess.exchange({ method: 'POST', url, headers, body: JSON.stringify(body), answerMs: 1000 });
  }

  return {
    actions,
    enablings,
    faults,
    /** The client does not retry, because it would wait in real time. Steps retry in simulated time. */
    connect(): Clients['cloud'] {
      const settings = readOpenStackSettings({ env, cwd: home, home });
      return openStackCloud({ ...settings, timing: { retryForMs: 0 } }, exchange);
    },
    /** Returns whether Nova has accepted the action. */
    async act(user: User, server: string, action: object): Promise<boolean> {
      const identity = { password: { user: { id: user.id, password: SIMULATOR_PASSWORD } } };
      const scope = { project: { id: user.projectId } };
      const { headers } = await post('/identity/v3/auth/tokens', { auth: { identity, scope } });
      const token = { 'x-auth-token': headers['x-subject-token'] ?? '' };
      return (await post(`/compute/v2.1/servers/${server}/action`, action, token)).status < 300;
    },
  };
}
