/** What is remembered about EDPM nodes between runs. */
import { defineTable } from '../../core/engine/table-name.ts';
import type { NodeReboot } from './reboots.ts';

/** By node: those that needed a reboot at their last check, or did not answer. Hypervisors have their own check. */
export const REBOOTS_LEFT = defineTable<NodeReboot & { readonly at: string }>('edpm-reboots-left');
