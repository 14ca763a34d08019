/** Every button of the console while the window is closed. It is apart from the other states, because each push plays it. */
import { it } from 'vitest';
import { pressEveryButton } from './support/press-buttons.ts';

it(
  'no button ends in a refusal, or in another act than its preview, when the window is closed',
  { timeout: 900_000 },
  () =>
    pressEveryButton({
      isWindowOpen: false,
      presses: [
        'Reboot hv1 > Start now, outside the window',
        'Drain hv1 > Start now, outside the window',
        'Retry 1 failed host restart-web > Start now, outside the window',
        'Go back 6.1.0-28 > Start',
      ],
    }),
);
