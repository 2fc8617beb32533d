/** Limits that argument checks and tools need before the code for queues is loaded. */

export const MAX_LISTED_DEAD_LETTERS = 1000;
/** How much of its key and value a listed dead letter has. */
export const MAX_PREVIEW_BYTES = 1000;
