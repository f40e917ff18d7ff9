import { previewReconfiguration, type ReconfigurationPreview } from '../../src/cluster/reconfiguration/preview.js';

/** Runs all steps of a preview at once. */
export function wholePreview(...inputs: Parameters<typeof previewReconfiguration>): ReconfigurationPreview {
  const steps = previewReconfiguration(...inputs);
  for (let step = steps.next(); ; step = steps.next()) if (step.done) return step.value;
}
