/** The operator action `go-back`, which rejects a kernel and takes the fleet back from it, or previews that. */

import { z } from 'zod';
import { formatList } from '../../../common/format.ts';
import { byName } from '../../../common/names.ts';
import { NO_REASON } from '../../../common/text/no-reason.ts';
import { type ActionContext, defineAction, Why } from '../../../core/actions/action.ts';
import { listBreakers } from '../../../core/actions/breakers.ts';
import { startRun } from '../../../core/actions/start-run.ts';
import { RefusedError } from '../../../core/engine/errors.ts';
import { triggerOf } from '../../../core/engine/runs/attended.ts';
import { kernelOfBreaker } from '../names/breakers.ts';
import { CAMPAIGN_JOB } from '../names/jobs.ts';
import { KERNEL_RELEASE } from '../names/kernel-releases.ts';
import { kernelToBoot } from '../tables/reboot-need.ts';
import { readView } from './read-view.ts';
import { formatStarted } from './start-maintenance.ts';

const GoBackBody = z.strictObject({
  reason: Why.optional().describe('What is wrong with the kernel'),
  outsideWindow: z
    .boolean()
    .optional()
    .describe('Reboot the hypervisors even if the maintenance window is closed'),
  go: z.boolean().optional().describe('Go back for real. By default, this is only a preview'),
});

export type GoBackRequest = z.output<typeof GoBackBody>;

export const GO_BACK_FROM_KERNEL = defineAction({
  id: 'goBack',
  history: 'Its run records the rejection and the pins.',
  route: [
    'POST',
    '/kernels/:kernel/go-back',
    'Reject a kernel and go back to the previous one, or preview that unless `go` is true',
  ],
  params: z.object({ kernel: z.string().min(1) }),
  body: GoBackBody.prefault({}),
  result: z.object({
    run: z.string(),
    kernel: z.string(),
    acting: z.boolean(),
    dryRunBecause: z.string().optional(),
  }),
  async run({ kernel: typed, reason = NO_REASON, outsideWindow, go = false }, context) {
    const kernel = findKernel(typed, await listKnownKernels(context));
    const { id, acting: permission } = await startRun(context, {
      job: CAMPAIGN_JOB,
      options: { goBack: { kernel, reason }, ...(outsideWindow && { outsideWindow }) },
      go,
      trigger: triggerOf(context),
      via: context.via,
      why: reason,
    });
    return {
      run: id,
      kernel,
      acting: permission.acting,
      dryRunBecause: permission.acting ? undefined : permission.why,
    };
  },
  description: `Rejects a bad kernel. Each machine that would boot it is pinned to its previous kernel at once, and those that run it are rebooted in the next maintenance window. The pins end when a newer kernel is installed. To take the decision back, use reset-breaker. This is only a preview unless dryRun is false, the job ${CAMPAIGN_JOB} is armed, and you pass --go.`,
  epilog: 'Example: nightshift go-back 6.1.0-51-amd64 --reason "hosts crash" --go',
  print: (started) => [formatWayBackStart(started)],
});

export function formatWayBackStart({
  run,
  dryRunBecause,
}: {
  readonly run: string;
  readonly dryRunBecause?: string | undefined;
}): string {
  return dryRunBecause === undefined
    ? `Started the way back in run ${run}.`
    : formatStarted({ run, acting: false, dryRunBecause });
}

/** Those that a machine runs or is about to get, and those that have a breaker. */
async function listKnownKernels(context: ActionContext): Promise<string[]> {
  const { observed, controllers } = await readView(context.engine, context);
  const hypervisors = [...observed.values()];
  const kernels = [
    ...hypervisors.flatMap(({ seen: { answer } }) =>
      answer?.need === 'yes' ? [answer.running, kernelToBoot(answer)] : answer?.running,
    ),
    ...[...hypervisors, ...controllers].flatMap(({ evidence: { answer } }) => [
      answer?.kernels?.running,
      answer?.kernels?.next,
      answer?.updates?.pendingKernel,
    ]),
    ...(await listBreakers(context.control)).map(({ name }) => kernelOfBreaker(name)),
  ];
  return [...new Set(kernels.filter((kernel) => kernel !== undefined))].toSorted(byName);
}

/** Accepts the name of a kernel's breaker or of its Debian package too, and a release without its flavour, as mails have it. */
function findKernel(typed: string, known: readonly string[]): string {
  const release = kernelOfBreaker(typed) ?? typed.replace(/^linux-image-/, '');
  if (!KERNEL_RELEASE.test(release))
    throw new RefusedError(
      `"${typed}" is not the release of a kernel, as \`uname -r\` prints it, and Nightshift downgrades no other package. To undo such an update, drain each affected host with \`nightshift drain\`, install the previous version, and reboot the host. Leave the update stopped until a corrected one is on offer`,
    );
  if (known.includes(release)) return release;
  const meant = known.filter(
    (kernel) => kernel.startsWith(release) && /^[-.+][a-z]/.test(kernel.slice(release.length)),
  );
  if (meant.length === 1) return meant[0]!;
  if (meant.length > 1)
    throw new RefusedError(`${release} could mean each of ${formatList(meant)}, so give the whole release`);
  const others = known.length === 0 ? '' : ` The known kernels are ${formatList(known, 10)}.`;
  throw new RefusedError(
    `no machine is known to run or to get kernel ${release}.${others} To check the machines again, run: nightshift run ${CAMPAIGN_JOB}`,
  );
}
