// Package notify delivers the alerts of tenants to Alertmanagers, by Prometheus' own notifier and
// service discovery. As in Prometheus, a failed request is not repeated: the rules send their
// alerts again.
//
// Invariants:
//
//   - Each tenant has its own queue for each Alertmanager, bounded by number and by bytes.
//   - An alert that was not delivered is in the Status until it is delivered or has expired. The
//     delivery of other alerts does not hide it.
//   - Neither the Status nor the log has credentials, or the body of an Alertmanager's answer.
package notify
