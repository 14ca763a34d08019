/** The options that `init` writes for the campaign. */
import { parse } from 'yaml';
import type { Json } from '../../src/core/engine/job.ts';
import { formatStarterConfig } from '../../src/modules/hypervisors/setup/starter.ts';

const ssh = { user: 'nightshift', key: 'key' };
const starter = { reference: '', timezone: 'UTC', stateDir: 'state', cloud: undefined, ssh, tokenHash: '' };

export const STARTER_OPTIONS: Readonly<Record<string, Json>> = parse(formatStarterConfig(starter)).jobs[
  'reboot-hypervisors'
].options;
