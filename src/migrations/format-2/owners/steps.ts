/** The steps for what is stored about owners: their findings, notices and mails. */

import type { MigrationStep } from '../../stored-data.ts';
import { convertAddresses } from './addresses.ts';
import { convertExemptions } from './exemptions.ts';
import { convertFindings } from './findings.ts';
import { withdrawFolderNotices } from './folder-notices.ts';
import { convertMails } from './mails.ts';
import { convertRestartNotices } from './restart-notices.ts';

export const OWNER_STEPS: readonly MigrationStep[] = [
  { label: 'Convert the findings on servers', run: convertFindings },
  { label: 'Record the exemptions of the configuration', run: convertExemptions },
  { label: 'Convert the blocked mail addresses', run: convertAddresses },
  { label: 'Convert the notices and questions to owners', run: convertRestartNotices },
  { label: 'Convert the records of mails', run: convertMails },
  { label: 'Find the notices that only reached the mail folder', run: withdrawFolderNotices },
];
