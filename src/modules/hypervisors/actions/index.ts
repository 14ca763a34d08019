/** The operator actions on hypervisors and reboot campaigns. */
import type { ActionEntry, ActionList } from '../../../core/actions/catalogue.ts';
import { ORPHAN } from '../../../core/actions/index.ts';

/** Its command has a handler of its own. */
export const DRAIN: ActionEntry = {
  usage: 'drain <hypervisor...>',
  summary: 'drain a hypervisor, or plan an outage (a preview without --go)',
  suggestFor: ['cordon', 'evacuate'],
  load: async () => (await import('./start-maintenance.ts')).DRAIN_HYPERVISOR,
};

/** Its command has a handler of its own. */
export const GO_BACK: ActionEntry = {
  usage: 'go-back <kernel>',
  summary: 'take all hosts back from a bad kernel (a preview without --go)',
  suggestFor: ['rollback', 'downgrade'],
  load: async () => (await import('./go-back.ts')).GO_BACK_FROM_KERNEL,
};

const REBOOT = {
  name: 'reboot',
  summary: 'request reboots, and accept changes found after a reboot',
  description:
    'Manages reboot requests, and accepts differences that the checks found after a reboot. Campaigns reboot a requested hypervisor as if it had a new kernel. Any reboot after the request fulfils it.',
  hint: 'To have the next campaign reboot a hypervisor: nightshift reboot request HYPERVISOR --reason TEXT\nFor the other commands, add --help.',
};

const actions: ActionList = {
  hypervisor: [
    {
      usage: 'hypervisors',
      summary: 'list hypervisors with state and kernel',
      afterNoun: 'list',
      load: async () => (await import('./hypervisors.ts')).LIST_HYPERVISORS,
    },
    DRAIN,
    {
      usage: 'undrain <hypervisor...>',
      summary: 'end maintenance on hypervisors, or change the end time',
      suggestFor: ['uncordon'],
      load: async () => (await import('./maintenance.ts')).UNDRAIN_HYPERVISOR,
    },
    {
      usage: 'drains',
      summary: 'list hypervisors in maintenance',
      load: async () => (await import('./list-drains.ts')).LIST_DRAINS,
    },
    {
      usage: 'claim <hypervisor>',
      summary: 'reserve a hypervisor so that jobs skip it for a while',
      load: async () => (await import('./claims.ts')).CLAIM_HYPERVISOR,
    },
    {
      usage: 'unclaim <hypervisor>',
      summary: 'remove the claim on a hypervisor',
      load: async () => (await import('./claims.ts')).UNCLAIM_HYPERVISOR,
    },
    {
      usage: 'claims',
      summary: 'list claimed hypervisors',
      load: async () => (await import('./claims.ts')).LIST_CLAIMS,
    },
    {
      parent: REBOOT,
      usage: 'request <hypervisor...>',
      summary: 'ask the next campaign to reboot hypervisors',
      load: async () => (await import('./reboot-requests.ts')).REQUEST_REBOOT,
    },
    {
      parent: REBOOT,
      usage: 'withdraw <hypervisor>',
      summary: 'withdraw a reboot request',
      load: async () => (await import('./reboot-requests.ts')).WITHDRAW_REBOOT_REQUEST,
    },
    {
      parent: REBOOT,
      usage: 'list',
      summary: 'list requested reboots',
      load: async () => (await import('./reboot-requests.ts')).LIST_REBOOT_REQUESTS,
    },
    {
      parent: REBOOT,
      usage: 'accept <hypervisor>',
      summary: 'accept a change that made a post-reboot check fail',
      load: async () => (await import('./reboot-requests.ts')).ACCEPT_DIFFERENCES,
    },
  ],
  admin: [
    {
      parent: ORPHAN,
      usage: 'return <hypervisor>',
      summary: 'check and enable a hypervisor that a lost run left disabled',
      load: async () => (await import('./orphans.ts')).RETURN_ORPHAN,
    },
  ],
  campaign: [
    GO_BACK,
    {
      usage: 'stop <run>',
      summary: 'stop a reboot campaign after the current hypervisor',
      load: async () => (await import('./campaigns.ts')).STOP_CAMPAIGN,
    },
    {
      usage: 'forecast',
      summary: 'show the plan for the coming nights, and when it ends',
      load: async () => (await import('./campaigns.ts')).SHOW_FORECAST,
    },
  ],
};

export default actions;
