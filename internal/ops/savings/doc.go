// Package savings works out what a change of a metric would save, whom it would affect, and which
// settings make it. The changes are a shorter retention, a rule that drops the metric, and recording
// rules that replace it without some labels. The console and ctl show its advice as it is.
//
// It changes nothing. The settings that it writes keep all others of the tenant, and are quoted so
// that they can be pasted, whatever the names of the tenant, the metric and its labels.
package savings
