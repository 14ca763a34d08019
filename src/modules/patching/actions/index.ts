/** The operator actions on patch findings, notices and their recipients. */
import type { ActionList } from '../../../core/actions/catalogue.ts';

const ADDRESS = {
  name: 'address',
  summary: 'resume mail to an address',
  description: 'Manages undeliverable mail addresses.',
};

const REPLY = {
  name: 'reply',
  summary: "accept or decline a server owner's reply",
  description:
    'Accepts or declines a reply from `nightshift replies`. The next run of patch-compliance notifies the owner.',
};

const PERSON = {
  name: 'person',
  summary: 'export or erase personal data',
  description: 'Exports or erases what Nightshift stores about a person, by their mail address.',
};

const actions: ActionList = {
  patch: [
    {
      usage: 'findings',
      summary: 'list open patch findings',
      load: async () => (await import('./findings.ts')).LIST_FINDINGS,
    },
    {
      usage: 'patch-report',
      summary: 'report time to patch, overdue findings and exemptions',
      afterNoun: 'report',
      load: async () => (await import('./patch-report.ts')).PATCH_REPORT,
    },
    {
      usage: 'exempt <what...>',
      summary: 'suspend patch notices for a server, project, image or CVE',
      load: async () => (await import('./exemptions.ts')).EXEMPT,
    },
    {
      usage: 'unexempt <what...>',
      summary: 'end an exemption',
      load: async () => (await import('./exemptions.ts')).UNEXEMPT,
    },
    {
      usage: 'exemptions',
      summary: 'list current exemptions',
      load: async () => (await import('./exemptions.ts')).LIST_EXEMPTIONS,
    },
  ],
  owner: [
    {
      usage: 'owners',
      summary: 'list owners with open patch findings',
      afterNoun: 'list',
      load: async () => (await import('./owners.ts')).LIST_OWNERS,
    },
    {
      usage: 'replies',
      summary: 'list replies from server owners',
      load: async () => (await import('./replies.ts')).LIST_REPLIES,
    },
    {
      parent: REPLY,
      usage: 'accept <id>',
      summary: 'grant more time, or accept an offer to stop a server',
      load: async () => (await import('./replies.ts')).ACCEPT_REPLY,
    },
    {
      parent: REPLY,
      usage: 'decline <id>',
      summary: "decline a server owner's reply",
      load: async () => (await import('./replies.ts')).DECLINE_REPLY,
    },
    {
      usage: 'addresses',
      summary: 'list undeliverable mail addresses',
      load: async () => (await import('./addresses.ts')).LIST_ADDRESSES,
    },
    {
      parent: ADDRESS,
      usage: 'clear <address>',
      summary: 'resume mail to an address',
      load: async () => (await import('./addresses.ts')).CLEAR_ADDRESS,
    },
    {
      parent: PERSON,
      usage: 'export <address>',
      summary: 'show the stored data about a person',
      load: async () => (await import('./person.ts')).EXPORT_PERSON,
    },
    {
      parent: PERSON,
      usage: 'erase <address>',
      summary: 'delete the stored data about a person',
      load: async () => (await import('./person.ts')).ERASE_PERSON,
    },
  ],
};

export default actions;
