/** A component counts as updated only with evidence. */
import { expect, it } from 'vitest';
import { updatedItems } from '../../../../src/modules/ai-factory/steps/verify-update.ts';

type Arguments = Parameters<typeof updatedItems>;

const IMAGES = { name: 'guest images', downtime: 'none', verify: [] };

it.each([
  ['changed', [], true],
  ['unchanged', [{}], true],
  ['unchanged', [{ by: 'kim' }], false],
  ['unknown', [{}], false],
])(
  'decides whether a component with the effect %s is updated after the items %j',
  (effect, done, isUpdated) => {
    const items = updatedItems(...([IMAGES, effect, { plan: {} }, done] as unknown as Arguments));

    expect(items).toEqual(isUpdated ? [IMAGES] : []);
  },
);
