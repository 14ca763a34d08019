/** The section `mail` of a site, as a migration gets it. */
import type { StoredData } from '../../../../src/migrations/stored-data.ts';

type MailSettings = NonNullable<StoredData['config']['mail']>;

const COMMON = { from: 'nightshift@example.org', connections: 1 };

export const RELAY = { smtp: 'smtp://relay.example.org', ...COMMON } as MailSettings;
export const CHOSEN_FOLDER = { folder: '/var/mail/nightshift', ...COMMON } as MailSettings;
