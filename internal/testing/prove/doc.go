// Command prove proves a release: it runs CI and every long suite on the current commit, and prints
// one table. Run it with `make prove`. CONTRIBUTING.md describes its use, and suites.go lists the suites.
//
// Each attempt at a suite leaves a record and a log in a state directory. Their names are unique, so
// the directories of several machines are merged by copying them into one.
//
// Invariants:
//
//   - A suite counts only if its command has passed on the same files as the current commit has.
//     Markdown pages, the benchmarks' charts and suites.go are left out of that comparison, unless the
//     suite names them. A suite with testsBelow also leaves out the _test.go files outside that directory.
//   - A failure stands until the suite passes with the same seed. The table still shows it then,
//     unless the suite's files have changed.
//   - A command that ran no test, or says that it left tests out, has not passed.
//   - The exit code is 0 only if every suite has passed, whichever were selected.
package main
