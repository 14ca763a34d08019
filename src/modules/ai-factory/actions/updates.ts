/** Operator actions on the update to a release: correcting its components, and confirming its manual steps. */

import { z } from 'zod';
import { formatList } from '../../../common/format.ts';
import { Strings } from '../../../common/record-type.ts';
import { type ActionContext, defineAction, InvalidField, Why } from '../../../core/actions/action.ts';
import { RefusedError } from '../../../core/engine/errors.ts';
import { liftWithdrawals, mergeCorrection, mergeInstalled } from '../announcements/merge-announcements.ts';
import { readDowntimeMatrix } from '../clients/read-downtime-matrix.ts';
import { RELEASES, releaseKey } from '../releases/release-record.ts';
import {
  describeCorrection,
  type ReleaseView,
  ReleaseViewSchema,
  releaseViews,
} from '../releases/release-report.ts';
import { openItems, RELEASE_UPDATES, type UpdateItem, withDone } from '../update/update-progress.ts';
import { needRelease, ReleaseParams } from './releases.ts';

const Names = z.array(z.string().min(1).max(300)).max(10_000);

const Correction = z.strictObject({
  add: Names.optional().describe('A component of the downtime matrix to add to the plan, such as openstack'),
  remove: Names.optional().describe('A component to remove from the plan'),
  reinstate: z
    .boolean()
    .optional()
    .describe('Lift the withdrawal of the release, because the vendor has cleared it'),
  why: Why.describe('How you know that the correction is right'),
});

type CorrectionRequest = z.output<typeof ReleaseParams> & z.output<typeof Correction>;

export const CORRECT_RELEASE = defineAction({
  id: 'correctRelease',
  history: 'It concerns a release, which has its own history.',
  route: [
    'POST',
    '/releases/:version/correct',
    'Add components to the update plan of a release, or remove them',
  ],
  params: ReleaseParams,
  body: Correction,
  result: ReleaseViewSchema,
  run: correctRelease,
  description:
    'Corrects which components the update to a release includes, or lifts its withdrawal. After a change of components, an update that has already started stops before its next component, and has to be started again.',
  flags: { add: { placeholder: 'component' }, remove: { placeholder: 'component' } },
  print: ({ product, version, state, correction }) => [
    `${product} ${version} was corrected. ${correction ? describeCorrection(correction) : `It is now ${state}.`}`,
    `To preview the new plan, run: nightshift run update-ai-factory --option release=${version}`,
  ],
});

const Confirmation = z.strictObject({
  step: Names.min(1).describe('A component or a node that is updated, such as guest-images or ctl1'),
  why: Why.describe('How you have checked the result of these steps'),
});

const OpenSteps = z.object({
  release: z.string(),
  open: Strings.describe('The steps that are still open. The release is installed if there are none'),
});

export const CONFIRM_RELEASE_STEPS = defineAction({
  id: 'confirmReleaseSteps',
  history: 'It concerns a release, which has its own history.',
  route: ['POST', '/releases/:version/done', 'Confirm that open steps of the update to a release are done'],
  params: ReleaseParams,
  body: Confirmation,
  result: OpenSteps,
  run: confirmSteps,
  description:
    'Confirms steps of an update that you have done or checked yourself. A release counts as installed, and its reminders end, when no step is open.',
  flags: { step: { placeholder: 'name' } },
  print: ({ release, open }) => [
    open.length === 0
      ? `${release} is installed.`
      : `${release} is still only partly installed. Still open: ${formatList(open, 12)}.`,
  ],
});

async function correctRelease(
  { version, add = [], remove = [], reinstate, why }: CorrectionRequest,
  { control, config, by, now }: ActionContext,
): Promise<ReleaseView> {
  const changesPlan = add.length + remove.length > 0;
  if (!changesPlan && !reinstate) throw new InvalidField('add', 'give a component to add or to remove');
  const conflicting = add.find((id) => remove.includes(id));
  if (conflicting !== undefined)
    throw new InvalidField('remove', `${conflicting} cannot be both added and removed`);
  const ids = (await readDowntimeMatrix(config.announcements?.matrix)).components.map(({ id }) => id);
  for (const [field, requestedIds] of Object.entries({ add, remove })) {
    const unknown = requestedIds.find((id) => !ids.includes(id));
    if (unknown !== undefined)
      throw new InvalidField(
        field,
        `${JSON.stringify(unknown)} is not a component. Expected one of: ${ids.join(', ')}`,
      );
  }
  const release = await needRelease(control, version);
  if (reinstate && release.state !== 'withdrawn')
    throw new InvalidField('reinstate', `${releaseKey(release)} is not withdrawn`);
  const at = now.toISOString();
  const usable = reinstate ? liftWithdrawals(release, at) : release;
  const corrected = changesPlan
    ? mergeCorrection(usable, { added: add, removed: remove, by, why, at })
    : usable;
  const changes = [
    ...(reinstate ? ['reinstated it'] : []),
    ...(add.length > 0 ? [`added ${formatList(add)}`] : []),
    ...(remove.length > 0 ? [`removed ${formatList(remove)}`] : []),
  ];
  const did = `corrected release ${releaseKey(release)}: ${changes.join('; ')}`;
  await control.setRow({ table: RELEASES, key: releaseKey(release), value: corrected }, { by, why, did });
  return releaseViews([corrected])[0]!;
}

async function confirmSteps(
  { version, step: names, why }: z.output<typeof ReleaseParams> & z.output<typeof Confirmation>,
  { control, by, now }: ActionContext,
): Promise<z.output<typeof OpenSteps>> {
  const release = await needRelease(control, version);
  const key = releaseKey(release);
  const update = (await control.rows(RELEASE_UPDATES)).get(key);
  const required = update?.required;
  if (update === undefined || required === undefined)
    throw new RefusedError(
      `no update to ${key} has open steps. If you have installed the release yourself, enter its version in the inventory`,
    );
  const itemsNamed = (name: string) => required.filter((item) => listStepNames(item).includes(name));
  const unknown = names.find((name) => itemsNamed(name).length === 0);
  if (unknown !== undefined)
    throw new InvalidField(
      'step',
      `the update has no step ${JSON.stringify(unknown)}. Expected one of: ${formatList([...new Set(required.flatMap(listStepNames))], 20)}`,
    );
  const at = now.toISOString();
  const progress = withDone({ ...update, required }, names.flatMap(itemsNamed), { at, by, why });
  const did = `marked ${formatList(names, 10)} as done in the update to release ${key}`;
  await control.setRow({ table: RELEASE_UPDATES, key, value: progress }, { by, why, did });
  if (progress.endedAt !== undefined)
    await control.setRow(
      { table: RELEASES, key, value: mergeInstalled(release, release.version, at) },
      { by, why, did: `completed the update to release ${key}` },
    );
  return { release: key, open: openItems(progress).map(({ name }) => name) };
}

/** The id of a component stands for all its nodes. */
function listStepNames({ component }: UpdateItem): readonly string[] {
  return component.split(' ');
}
