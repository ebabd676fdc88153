// Runs scripts in a Web Worker, so that no script can hang the page.

const RUN_SECONDS_MAX = 10;

/** The lab in its worker. A worker that fails or takes too long is ended, and the next run starts a new one. */
export class Lab {
  /** @type {Worker | undefined} */
  #worker;

  /**
   * Returns the recording of a script. A call must end before the next one begins.
   * @param {any} script
   */
  async simulate(script) {
    const worker = this.#worker ?? (await this.#start());
    worker.postMessage(JSON.stringify(script));
    const result = JSON.parse(await this.#reply(worker, RUN_SECONDS_MAX));
    if (result.error) throw new Error(result.error);
    return result;
  }

  /** The download has no time limit, because the user's connection may be slow. */
  async #start() {
    const worker = new Worker(new URL("worker.js", import.meta.url), { type: "module" });
    await this.#reply(worker);
    return (this.#worker = worker);
  }

  /** @param {Worker} worker @param {number} [secondsMax] @returns {Promise<string>} */
  async #reply(worker, secondsMax) {
    let timer;
    try {
      return await new Promise((resolve, reject) => {
        const fail = (/** @type {string} */ reason) => reject(new Error(reason));
        worker.onmessage = ({ data }) => (data.failure ? fail(data.failure) : resolve(data.text));
        worker.onerror = () => fail("The broker could not be loaded. Reload the page to try again.");
        const tooLong = `This run was stopped after ${secondsMax} seconds. Try a shorter one, or fewer records.`;
        if (secondsMax) timer = setTimeout(fail, 1000 * secondsMax, tooLong);
      });
    } catch (error) {
      worker.terminate();
      this.#worker = undefined;
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }
}
