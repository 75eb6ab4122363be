// Package admin serves /api/v1/admin/ on every node. Operators use it to inspect
// and change a cluster, mostly through quorate ctl.
//
// A node responds from its own map of the cluster. It asks other nodes for what
// only they know: the state of their replicas, and the metadata leader's control
// loops and heartbeats. Responses have the form of Prometheus' own API:
// {"status":"success","data":…}, or "error" with errorType and error. The data
// are this package's exported types.
//
// routes.go has the routes. Each subject has a type of its own, such as tokenAPI, and
// those that ask other nodes share one inspector. The comments of the routes, and of the types
// that they return, are written for operators: they become docs/admin-api.md.
package admin
