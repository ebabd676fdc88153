// Moves the time that is shown along a timeline.

const STEP_S_MAX = 0.45;
const REDUCED_STOP_S = 1.5;

export class Clock {
  at = 0;
  speed = 1;
  isPlaying = false;
  /** @type {number | null} The time at which the present motion ends. */
  #goal = null;
  #frame = 0;
  #onChange;
  /** @type {import("./timeline.js").Timeline | null} */
  #timeline = null;

  /** @param {() => void} onChange */
  constructor(onChange) {
    this.#onChange = onChange;
  }

  get isMoving() {
    return this.#goal !== null;
  }

  /** @param {import("./timeline.js").Timeline} timeline @param {number} at */
  load(timeline, at) {
    this.#timeline = timeline;
    this.seek(at);
  }

  stop() {
    cancelAnimationFrame(this.#frame);
    [this.#goal, this.isPlaying] = [null, false];
  }

  /** @param {number} at */
  seek(at) {
    this.stop();
    if (this.#timeline) this.at = Math.max(this.#timeline.start, Math.min(this.#timeline.end, at));
    this.#onChange();
  }

  play() {
    if (!this.#timeline) return;
    this.stop();
    if (this.at >= this.#timeline.end) this.at = this.#timeline.start;
    this.isPlaying = true;
    if (prefersStillness()) this.#jump(this.#timeline);
    else this.#glide(this.#timeline, this.#timeline.end, () => this.speed);
    this.#onChange();
  }

  /** @param {number} direction */
  step(direction) {
    const timeline = this.#timeline;
    if (!timeline) return;
    const from = this.isPlaying ? this.at : (this.#goal ?? this.at);
    const goal = direction > 0 ? timeline.after(from) : timeline.before(from);
    if (prefersStillness()) return this.seek(goal);
    this.stop();
    const distance = Math.abs(timeline.position(goal) - timeline.position(this.at));
    this.#glide(timeline, goal, () => Math.max(2, distance / STEP_S_MAX));
    this.#onChange();
  }

  /** Calls `advance` for each frame with the seconds since the one before, until the motion is stopped. */
  #animate(/** @type {(seconds: number) => void} */ advance) {
    let before = performance.now();
    const frame = () => {
      const now = performance.now();
      this.#frame = requestAnimationFrame(frame);
      // A hidden tab gets no frames, and must not skip what it has missed.
      advance(Math.min(0.25, (now - before) / 1000));
      before = now;
    };
    this.#frame = requestAnimationFrame(frame);
  }

  /** @param {import("./timeline.js").Timeline} timeline @param {number} goal @param {() => number} speed */
  #glide(timeline, goal, speed) {
    this.#goal = goal;
    let position = timeline.position(this.at);
    this.#animate((seconds) => {
      const [rest, way] = [timeline.position(goal) - position, seconds * speed()];
      if (Math.abs(rest) <= way) return this.seek(goal);
      position += Math.sign(rest) * way;
      this.at = timeline.time(position);
      this.#onChange();
    });
  }

  /** @param {import("./timeline.js").Timeline} timeline */
  #jump(timeline) {
    this.#goal = timeline.end;
    let waited = REDUCED_STOP_S;
    this.#animate((seconds) => {
      waited += seconds * this.speed;
      if (waited < REDUCED_STOP_S) return;
      [waited, this.at] = [0, timeline.after(this.at)];
      if (this.at >= timeline.end) this.stop();
      this.#onChange();
    });
  }
}

const prefersStillness = () => matchMedia("(prefers-reduced-motion: reduce)").matches;
