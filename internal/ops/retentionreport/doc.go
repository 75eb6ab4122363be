// Package retentionreport works out the effect of a retention, whether it is a filter's, a tenant's or
// a policy's: the metrics that it hides, the filters without effect, the classic histograms that it
// separates, and the readers that look back further (docs/retention.md). Previews, the savings and the
// status all show this one Report.
//
// A Reporter counts on request. A Monitor counts in the background, for what lasts: changes by a file
// that nobody has confirmed, and rules that are cut short. Neither changes anything.
//
// Findings rest on stored series, because selectors alone do not tell which filters a series matches.
package retentionreport
