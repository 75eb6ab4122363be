// Package deltamark records in a sample's start timestamp that the sample is a delta.
//
// Prometheus infers that from the times: a sample is a delta if it starts at or after the previous one. The inference
// fails if a sender keeps its start, or if the intervals of two senders overlap. A write cannot correct the start,
// because the previous sample may arrive later, or belong to another day. So the write only marks the start, and
// reads take each marked sample for a counter reset.
//
// A copy may have deltas that have lost their marks, beside cumulative series. Its starts are pinned: reads use them by
// Prometheus' inference. Any other start is plain, and a Rule says whether reads use it.
//
// A marked or pinned start is a number that no real start has (docs/internals/format/chunk.md). Logs, files and messages
// between nodes carry it like any other start.
//
// Invariants:
//
//   - A mark depends only on its data point, so a repeated request gives the same samples.
//   - What a start means follows from its own sample and the Rule of its tenant, never from another series (PROTOCOL 52).
//   - Marks and pins are written only for a tenant that is recorded as having deltas, and pins only from PinFormat on.
//   - Programs that do not know marks get real times: those of Start, or better those of Resolve.
package deltamark
