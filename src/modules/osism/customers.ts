/** Mails to customers before and after maintenance that they may notice. They name no hosts, commands or vulnerabilities. */
import { formatInstant } from '../../common/format.ts';
import type { SiteWindow } from '../../common/time/window.ts';
import type { OsismCommand } from './osism.ts';

/** Returns the effects that customers may notice, without the prefix that names the audience. */
export function effectsOnCustomers(commands: readonly OsismCommand[]): readonly string[] {
  const effects = commands.flatMap(({ felt }) =>
    felt === undefined || /^operators\b/i.test(felt) ? [] : felt,
  );
  return [...new Set(effects.map((felt) => felt.replace(/^(?:customers|everybody): */i, '')))];
}

interface Maintenance {
  readonly effects: readonly string[];
  readonly from: Date;
  readonly zone: string;
  readonly window: SiteWindow | undefined;
  /** Additional text from the configuration, such as whom to contact. */
  readonly message: string | undefined;
}

export function announcement({ effects, from, zone, window, message }: Maintenance) {
  const start = formatInstant(from, zone);
  const paragraphs = [
    `We will be updating the cloud, starting no earlier than ${start}.`,
    window &&
      `The work is planned for our maintenance window, ${window.times.open} to ${window.times.backBy} (${window.zone}), and may take more than one such window.`,
    `What you may notice, depending on the services you use:\n${effects.map((effect) => `- ${effect}`).join('\n')}`,
    'If a request fails, please try again a few minutes later. We will write again when the work is complete.',
    message,
  ];
  return { subject: `Cloud maintenance from ${start}`, text: textOf(paragraphs) };
}

export function allClear(from: Date, zone: string, message: string | undefined) {
  const done = `The maintenance that we announced for ${formatInstant(from, zone)} is complete.`;
  return { subject: 'Cloud maintenance is complete', text: textOf([done, message]) };
}

function textOf(paragraphs: readonly (string | undefined)[]): string {
  return `${paragraphs.filter((paragraph) => paragraph !== undefined).join('\n\n')}\n`;
}
