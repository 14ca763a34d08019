/** `roll-services` on three nodes of a current RabbitMQ, whose answers differ from those of Debian's version. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import rollServices from '../../../jobs/roll-services.ts';
import type { Clients, Context } from '../../../src/context.ts';
import type { Json } from '../../../src/core/engine/job.ts';
import { isOver, type RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { askMember } from '../../../src/modules/hypervisors/machine/roles/clusters/steps/ask-member.ts';
import { clientsOver } from '../../support/clients.ts';
import { eventually, openTestBed } from '../../support/engine.ts';
import { FakeCloud } from '../../support/fake-cloud.ts';
import { MEMBERS } from './support/clusters.ts';
import { PLATFORM_MS } from './support/job-daemon.ts';
import { HAS_CURRENT_RABBITMQ, type RabbitNodes, startRabbitNodes } from './support/rabbitmq-nodes.ts';

const service = { kind: 'rabbitmq' as const, units: ['rabbitmq-server'], members: MEMBERS };
const DECLARE_QUEUE = `rabbitmqctl eval 'rabbit_amqqueue:declare(rabbit_misc:r(<<"/">>, queue, <<"conductor">>), true, false,
  [{<<"x-queue-type">>, longstr, <<"quorum">>}], none, <<"guest">>).'`;

describe.skipIf(!HAS_CURRENT_RABBITMQ)('a real cluster of RabbitMQ 4', { timeout: PLATFORM_MS }, () => {
  let nodes: RabbitNodes;
  beforeAll(async () => {
    nodes = await startRabbitNodes(MEMBERS);
    await nodes.sh('ctl1', DECLARE_QUEUE);
  }, PLATFORM_MS);
  afterAll(() => nodes?.[Symbol.asyncDispose]());

  function ask(name: string) {
    const ctx = { host: nodes.host } as Context<unknown>;
    return askMember(ctx, name, { service, signal: new AbortController().signal });
  }

  async function roll(options: Record<string, Json>): Promise<RunRecord> {
    const testBed = await openTestBed();
    await using _ = { [Symbol.asyncDispose]: () => testBed.close() };
    const clients = clientsOver({ cloud: new FakeCloud([], []), host: nodes.host });
    const { engine } = await testBed.engine<Clients>({ 'roll-services': rollServices }, { clients });
    const id = await engine.create({
      job: 'roll-services',
      options,
      trigger: { kind: 'cli', by: 'kim' },
      acting: true,
    });
    const ended = async () => {
      await engine.work(id);
      const run = await engine.runs.get(id);
      return run !== undefined && isOver(run.state) && run;
    };
    return await eventually('the end of the run', ended, PLATFORM_MS);
  }

  it('lets a node stop while every queue has a replica to spare', async () => {
    const { whyUnhealthy, whyNeeded } = await ask('ctl1');

    expect({ whyUnhealthy, whyNeeded }).toEqual({});
  });

  it('does not stop a node that a quorum queue needs', async () => {
    await nodes.sh('ctl1', 'rabbitmq-queues delete_member conductor ctl3@localhost');
    // The third node is free to go, so it must not need a restart.
    await nodes.sh(
      'ctl3',
      'touch -a "$HOME/../restarts"; sed -i s/2001-01-01/2100-01-04/ "$HOME/bin/systemctl"',
    );

    const run = await roll({ clusters: { messages: service }, restartsOnly: true, backWithinMinutes: 0.01 });

    expect(run.error).toMatch(/ctl1: .*conductor.* ctl2: .*conductor/);
    expect(await nodes.sh('ctl1', 'cat "$HOME/../restarts"')).toBe('');
    expect((await ask('ctl3')).whyNeeded).toBeUndefined();
  });

  it.each([
    ['is drained', 'rabbitmq-upgrade drain', 'rabbitmq-upgrade revive', 'maintenance mode'],
    [
      'has an alarm',
      'rabbitmqctl set_disk_free_limit 1000000GB',
      'rabbitmqctl set_disk_free_limit 50MB',
      'alarm',
    ],
    ['has stopped its application', 'rabbitmqctl stop_app', 'rabbitmqctl start_app', 'not responding'],
  ])('does not count on a node that %s', async (_, harm, repair, why) => {
    await nodes.sh('ctl3', harm);
    const { whyUnhealthy } = await ask('ctl3');
    await nodes.sh('ctl3', repair);

    expect(whyUnhealthy).toContain(why);
  });
});
