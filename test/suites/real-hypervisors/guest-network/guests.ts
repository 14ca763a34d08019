/** Linux guests with their disks on Ceph, and what their owners type on their consoles. */
import { cloud } from '../../lab/support/cloud.ts';
import { waitUntil } from '../../lab/support/diary.ts';
import { create, type Owner } from '../../lab/support/owners.ts';
import { runAsRoot } from '../support/hosts.ts';
import { createFlavor, createImage } from '../support/tenants.ts';
import { allowPings, answersPing, type Host, OBSERVER_ADDRESS, provideNetwork } from './network.ts';

export interface Guest {
  readonly id: string;
  readonly name: string;
  readonly address: string;
}

const IMAGE = {
  // These options shorten the boot on an emulated processor.
  os_command_line: 'console=ttyS0 quiet norandmaps nokaslr mitigations=off no_timer_check cryptomgr.notests',
  // The guests ignore their power button.
  os_shutdown_timeout: '1',
};

const COMMANDS = {
  work: `(ping -q ${OBSERVER_ADDRESS} & while sleep 2; do dd if=/dev/urandom of=/dev/vda bs=64k seek=1 count=1 conv=fsync; done &) 2>/dev/null`,
  'remove the balloon': 'rmmod virtio_balloon',
  'spoil the next boot': 'echo BROKEN | dd of=/dev/vda conv=fsync',
};

let template: Promise<object> | undefined;

async function createTemplate(): Promise<object> {
  const [imageRef, flavorRef] = [createImage(IMAGE), await createFlavor(128)];
  return { imageRef, flavorRef, networks: [{ uuid: await provideNetwork() }] };
}

/** Creates the servers side by side, and returns them once all answer a ping. */
export async function createGuests<Name extends string>(
  owner: Owner,
  names: readonly Name[],
  { host, group }: { readonly host: Host; readonly group?: string },
): Promise<Record<Name, Guest>> {
  const common = { ...(await (template ??= createTemplate())), host };
  const hints = group === undefined ? {} : { 'os:scheduler_hints': { group } };
  const guests = await Promise.all(
    names.map(async (name) => {
      const id = await create(owner, '/servers', { server: { ...common, name }, ...hints });
      const { status, addresses = [] } = await waitUntil(`${name} is built`, async () => {
        const server = await cloud.server(id);
        return server?.status !== 'BUILD' && server;
      });
      if (status !== 'ACTIVE') throw new Error(`Nova could not build ${name}. See ${host}.log.`);
      return { id, name, address: addresses[0]! };
    }),
  );
  await allowPings();
  for (const { name, address } of guests) await waitUntil(`${name} answers`, () => answersPing(address));
  return Object.fromEntries(guests.map((guest): [string, Guest] => [guest.name, guest])) as Record<
    Name,
    Guest
  >;
}

export async function hostOf({ id }: Pick<Guest, 'id'>): Promise<Host> {
  return (await cloud.server(id))?.hypervisor as Host;
}

/** Returns when the guest's console shows that the command has succeeded. */
export async function tell(guest: Guest, command: keyof typeof COMMANDS): Promise<void> {
  const host = await hostOf(guest);
  await runAsRoot(host, `type-into ${guest.id} '${COMMANDS[command]}; echo ${command}: $?'`);
  await waitForConsole(guest, `${command}: 0`);
}

export async function waitForConsole(guest: Guest, text: string): Promise<void> {
  const host = await hostOf(guest);
  const count = `grep -c '${text}' /var/lib/nova/instances/${guest.id}/console.log || true`;
  await waitUntil(
    `${guest.name} has printed "${text}"`,
    async () => Number(await runAsRoot(host, count)) > 0,
    { mayFail: true },
  );
}

export async function listSilent(guests: readonly Guest[]): Promise<string[]> {
  const answers = await Promise.all(guests.map(({ address }) => answersPing(address)));
  return guests.filter((_, index) => !answers[index]).map(({ name }) => name);
}
