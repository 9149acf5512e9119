// SPDX-License-Identifier: Apache-2.0
// The nodes keep no history, so the page derives rates from the counters that it has polled.

const HISTORY_SAMPLES = 150;

/** A timeline keeps the latest samples of one node, queue or client. */
class Timeline {
  constructor(samples = []) {
    this.samples = samples;
  }

  with(time, figures) {
    return new Timeline([...this.samples.slice(1 - HISTORY_SAMPLES), { time, figures }]);
  }

  /** Returns points, each of which is a time and a value. */
  values(name) {
    return this.samples.map(({ time, figures }) => [time, figures?.[name]]);
  }

  /** Returns the change per second. A counter that fell has started again, so its rate is not known. */
  rates(name, samples = this.samples) {
    return samples.slice(1).map(({ time, figures }, index) => {
      const change = figures?.[name] - samples[index].figures?.[name];
      return [time, change >= 0 ? (1000 * change) / (time - samples[index].time) : NaN];
    });
  }

  rate(name) {
    return this.rates(name, this.samples.slice(-2))[0]?.[1];
  }
}

/** Gives each item the timeline that its `key` had in the previous answer, with one more sample. */
function extendTimelines(items, previous, figuresOf, key = "name") {
  const [time, timelines] = [Date.now(), new Map(previous?.map(item => [item[key], item.timeline]))];
  for (const item of items) item.timeline = (timelines.get(item[key]) ?? new Timeline()).with(time, figuresOf(item));
}

/** Adds up the known values that have the same time. */
function sumPoints(series) {
  const totals = new Map();
  for (const points of series) {
    for (const [time, value] of points) if (Number.isFinite(value)) totals.set(time, (totals.get(time) ?? 0) + value);
  }
  return [...totals].sort(([one], [other]) => one - other);
}
