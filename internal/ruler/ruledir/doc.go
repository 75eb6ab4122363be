// Package ruledir keeps the stored rule groups equal to the files of a directory (PROTOCOL 31).
// Each node reads its own copy, and reports how it differs from what is stored.
//
// Invariants:
//
//   - Only the metadata leader stores groups, and only if a majority of all nodes has the same
//     files. So a new leader with an old or empty directory undoes nothing.
//   - Files count when two successive scans find the same content. One scan may see half a write,
//     or two versions of a ConfigMap.
//   - The groups of an invalid or unreadable file stay. Each stored group names its file, so that
//     holds after a restart too.
//   - The files of a subdirectory belong to the tenant that it names, and wait if there is none. One from
//     which an older release has stored groups stays with the default tenant while that is the only one.
//   - A group of the API is never removed. A file takes it over only if it has the same rules.
package ruledir
