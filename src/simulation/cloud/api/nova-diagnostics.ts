/** The diagnostics of a server, as Nova's libvirt driver gives them up to microversion 2.47. */
import { countSentPackets, countWrittenBytes, lastBalloonUpdate } from '../guest-life.ts';
import { answers } from '../power.ts';
import type { World } from '../world.ts';
import type { Route, ServiceResponse } from './http.ts';
import { crashed, type NovaRequest, needAdmin, refused, type SignedIn } from './nova-call.ts';
import { reachServer } from './nova-servers.ts';

const POWER_STATES = { 0: 'pending', 1: 'running', 3: 'paused', 4: 'shutdown' };

export function diagnosticsRoutes(world: World, as: SignedIn): Route[] {
  return [['GET', /^\/servers\/([^/]+)\/diagnostics$/, as((call, id) => showDiagnostics(world, call, id))]];
}

async function showDiagnostics(world: World, call: NovaRequest, id: string): Promise<ServiceResponse> {
  const server = await reachServer(world, call, id);
  needAdmin(call, 'os-server-diagnostics');
  if (call.minor > 47)
    throw refused(501, 'The simulated cloud has diagnostics only up to microversion 2.47.');
  if (server.host === null) throw refused(409, `Instance ${id} is not ready`);
  if (!answers(world.hypervisor(server.host))) {
    // An API that answers at once is for callers that cannot wait for simulated time.
    if (world.state.pace.apiMs > 0) await world.sleep(world.state.pace.rpcMs);
    throw crashed('oslo_messaging.exceptions.MessagingTimeout');
  }
  if (!server.domain?.running || server.power === 3 || server.vmState === 'paused') {
    const state = POWER_STATES[server.power];
    throw refused(409, `Cannot 'get_diagnostics' instance ${id} while it is in power state ${state}`);
  }
  const memory = world.flavorOf(server).ramMb * 1024;
  const tap = server.lacksNetwork
    ? {}
    : { [`tap${id.slice(0, 11)}_tx_packets`]: countSentPackets(world, server) };
  const balloon = { 'memory-actual': memory, 'memory-last_update': lastBalloonUpdate(world, server) };
  return {
    status: 200,
    body: { vda_errors: -1, vda_write: countWrittenBytes(world, server), ...tap, memory, ...balloon },
  };
}
