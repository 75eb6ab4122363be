// Package secrets creates the tokens and the certificate of a new installation, in a directory or in
// Kubernetes. So no published file needs a secret, and rendering the chart needs no chance.
//
// Invariants:
//
//   - Existing secrets are never replaced. New tokens would lock senders out, and a new authority
//     would split the cluster.
//   - The files of a Kind appear together or not at all.
package secrets
