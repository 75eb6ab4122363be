// Two replicas of a shop count orders with OpenTelemetry's SDK, and send deltas to the endpoint in the environment.
// Nothing identifies them, so their series have equal labels. The program prints what it has counted.
import { setTimeout as wait } from 'node:timers/promises';
import { OTLPMetricExporter } from '@opentelemetry/exporter-metrics-otlp-http';
import { resourceFromAttributes } from '@opentelemetry/resources';
import { AggregationType, MeterProvider, PeriodicExportingMetricReader } from '@opentelemetry/sdk-metrics';

const counted = { orders: 0, sum: 0, startsAfterEnd: 0, failedExports: 0 };
// After an idle round, a delta starts with its first order. If that arrives during a callback, it starts after its end.
let idle = false;

const nanoseconds = ([seconds, rest]) => BigInt(seconds) * 1_000_000_000n + BigInt(rest);

// WatchedExporter sends what the SDK gives it, and counts what the test wants to know of that.
class WatchedExporter extends OTLPMetricExporter {
  export(data, done) {
    const points = data.scopeMetrics.flatMap((scope) => scope.metrics).flatMap((metric) => metric.dataPoints);
    counted.startsAfterEnd += points.filter((p) => nanoseconds(p.startTime) > nanoseconds(p.endTime)).length;
    super.export(data, (result) => {
      if (result.code !== 0) {
        counted.failedExports++;
        console.error(result.error);
      }
      done(result);
    });
  }
}

function startReplica(version) {
  const provider = new MeterProvider({
    resource: resourceFromAttributes({ 'service.name': 'shop', 'service.version': version }),
    readers: [new PeriodicExportingMetricReader({ exporter: new WatchedExporter(), exportIntervalMillis: 3_600_000 })],
    views: [{ instrumentName: 'weight', aggregation: { type: AggregationType.EXPONENTIAL_HISTOGRAM } }],
  });
  const meter = provider.getMeter('shop');
  const orders = meter.createCounter('orders');
  const histograms = [meter.createHistogram('price'), meter.createHistogram('weight')];
  const order = () => {
    const value = 1 + ((counted.orders * 37) % 1000);
    orders.add(1);
    histograms.forEach((histogram) => histogram.record(value));
    counted.orders++;
    counted.sum += value;
  };
  // A request whose only point has no value would get a 400.
  meter.createObservableGauge('tills.open').addCallback((result) => result.observe(2));
  // The callback is slow, and an order may arrive while it runs. Its value is 0 / 0, which the SDK sends as null.
  meter.createObservableGauge('cache.hit.share').addCallback(async (result) => {
    await wait(5);
    if (!idle) {
      order();
    }
    await wait(5);
    result.observe(NaN);
  });
  return { provider, order };
}

// The replicas export by turns, so their intervals overlap, but never end in the same millisecond.
const replicas = [startReplica('1.0'), startReplica('1.1')];
for (let round = 0; round < 20; round++) {
  idle = round % 5 === 1;
  for (const replica of replicas) {
    for (let i = 0; i < [5, 0, 0, 12, 1][round % 5]; i++) {
      replicas.forEach((each) => each.order());
    }
    await replica.provider.forceFlush();
  }
}
for (const replica of replicas) {
  await replica.provider.shutdown();
}
console.log(JSON.stringify(counted));
