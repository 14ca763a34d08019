/** The standard mails to owners, for sites without their own templates. */

import { openTemplates, readTemplates } from '../../src/emails/mail-templates.ts';
import type { RenderMail } from '../../src/features/patching/owner-mails.ts';

const ours = openTemplates(await readTemplates(), 'UTC');

export const SHIPPED_TEMPLATES: RenderMail = async (name, facts, links) => ours.write(name, facts, links);
