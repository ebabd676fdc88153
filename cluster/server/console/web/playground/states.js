// The state of a recorded cluster at any time. A recording's changes are JSON merge patches.

const isObject = (/** @type {any} */ value) => typeof value === "object" && value !== null && !Array.isArray(value);

/**
 * Applies a patch, and returns the patch that undoes it. Names come from the script, so no object has a prototype.
 * @param {any} target @param {any} patch
 */
function merge(target, patch, deletes = true) {
  const undo = Object.create(null);
  for (const [name, value] of Object.entries(patch)) {
    const before = target[name];
    if (isObject(value) && isObject(before)) {
      undo[name] = merge(before, value, deletes);
      continue;
    }
    undo[name] = before ?? null;
    if (isObject(value)) merge((target[name] = Object.create(null)), value, deletes);
    else if (value !== null) target[name] = value;
    else if (deletes) delete target[name];
  }
  return undo;
}

export class States {
  #state = Object.create(null);
  /** @type {any[]} One for each change that is applied. */
  #undos = [];
  #changes;
  /** All that exists at some time of the run. The picture keeps a place for each, so that nothing moves. */
  ever = Object.create(null);

  /** @param {[number, any][]} changes */
  constructor(changes) {
    this.#changes = changes;
    for (const [, patch] of changes) merge(this.ever, patch, false);
  }

  /** The result is valid until the next call. @param {number} ms */
  at(ms) {
    const [changes, undos] = [this.#changes, this.#undos];
    while (undos.length < changes.length && changes[undos.length][0] <= ms)
      undos.push(merge(this.#state, changes[undos.length][1]));
    while (undos.length > 1 && changes[undos.length - 1][0] > ms) merge(this.#state, undos.pop());
    return this.#state;
  }

  /** What the cells of these records say. @param {number[]} [numbers] @returns {string[]} */
  labels(numbers = []) {
    return numbers.map((number) => String(this.ever.records?.[number]?.label ?? number));
  }
}
