/** What the hosts of a maintenance would boot if they were switched off and on, and how that is put into words. */

import { formatList } from '../../../../../common/format.ts';

export type NextBoot = {
  readonly host: string;
  /** What is new, such as `kernel 6.1.0-51`. */
  readonly gain: string;
  /** `stopped-kernel` is the only stop that a pin can avoid. */
  readonly stage: 'tried' | 'untried' | 'stopped' | 'stopped-kernel';
};

const NAMED = 10;

const REMARKS: Record<NextBoot['stage'], string> = {
  tried: '',
  untried: ' That version has not finished its trial.',
  stopped: ' That version is stopped, so servers would stay off afterwards. Remove it before the outage.',
  'stopped-kernel': ' That kernel is stopped, so Nightshift will pin the last good one before the outage.',
};

/** Hosts that get the same share a sentence. */
export function describeNextBoots(boots: readonly NextBoot[]): string[] {
  return Array.from(Map.groupBy(boots, ({ gain, stage }) => `${stage} ${gain}`).values(), (alike) => {
    const { gain, stage } = alike[0]!;
    const hosts = formatList(
      alike.map(({ host }) => host),
      NAMED,
    );
    const get = alike.length === 1 ? 'gets' : 'get';
    const verb = stage.startsWith('stopped') ? 'would get' : get;
    return `${hosts} ${verb} ${gain} with this boot.${REMARKS[stage]}`;
  });
}
