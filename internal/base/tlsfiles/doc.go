// Package tlsfiles follows the files with a listener's certificate, key and CAs.
//
// # Invariants
//
//  1. A Bundle that passes its trial is never replaced by one that fails it. The listener defines the trial.
//  2. Files that cannot be parsed, or end within a PEM block, replace nothing.
//  3. At the start, there is nothing to fall back on. So all files that can be parsed are used, and Status
//     says what is wrong with them.
package tlsfiles
