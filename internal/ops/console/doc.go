// Package console serves the web console: pages in which people see how the cluster is, and
// query its samples.
//
// src has the source of the pages. build.mjs builds dist from it, which is committed and
// embedded, so that building the server needs no Node.js. The pages call the server's HTTP
// API like any other client. All their addresses are relative: a proxy may serve them below
// any path.
package console
