// Package released tests today's code against what released versions stored and
// offered. It has no code but tests.
//
// testdata has a folder for each released version, named by its commit or tag:
//
//	stopped.tar.zst    data directory of a single node that was stopped
//	killed.tar.zst     one that was killed while it took writes
//	cluster.tar.zst    three nodes with three replicas
//	*.answers          what that version answered over each of them
//	routes.txt         HTTP routes: status and JSON fields of each answer
//	commands.txt       the help of every command; tested in cmd/quorate
//	settings.txt       every setting with values that it took; tested in internal/config
//
// For each version, goapi_VERSION_test.go uses every exported Go name outside
// internal. Where it does not compile, neither do users' programs.
//
// After a release, add it by
//
//	go test ./internal/testing/released -record v1.2.3
//
// which builds the binary of that commit or tag, has it make the data and answer,
// and then tests today's code with it. It takes a few minutes and must not run
// within ten minutes of midnight UTC. content_test.go says what the data are; add
// what a release can store that earlier ones could not.
//
// Do not record a version again to make a test pass: users have its data and
// programs. Only the answer of a PromQL function may change, when it changes in
// Prometheus; then edit that answer.
package released
