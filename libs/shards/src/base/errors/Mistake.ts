/**
 * A defect that only other code can mend. An attempt with it counts as the last one. A body with it pauses, because a typing
 * error must not undo its steps.
 */
export class Mistake extends Error {}
