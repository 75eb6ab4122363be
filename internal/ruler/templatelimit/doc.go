// Package templatelimit keeps the templates of alerts within limits of output, memory and work.
//
// Prometheus' alerting rule expands its templates itself, and nothing can stop a template once it
// runs. So a Trial first expands a copy of each, in which every block, call and output is counted.
// Only if all copies stay within the limits does the rule get the result of its expression.
//
// Invariants:
//
//   - The rule's own expansion takes the same path as the trial. Both get the same data and the same
//     results of queries, and a template cannot read a memory address.
//   - An ordinary error, such as `first` of an empty result, is no failure of the trial. As in
//     Prometheus, the alert fires with the error as its text.
//   - Large values are estimated before they are built.
package templatelimit
