/** The whole table of repairs, with the daemon killed at each step of the way back. The stories take turns at where it dies. */
import { it } from 'vitest';
import type { KillPoint } from '../../../support/campaigns/daemon-site.ts';
import { ALL_STORIES, playRepair, STORY_TITLE } from '../support/repair-stories.ts';

const POINTS: readonly KillPoint[] = [
  { when: 'before', script: 'finish-step' },
  { when: 'after', script: 'finish-step' },
  { when: 'after', script: 'begin-step' },
];

it.for(ALL_STORIES)(STORY_TITLE, (story) =>
  playRepair(story, { killPoint: POINTS[ALL_STORIES.indexOf(story) % POINTS.length] }),
);
