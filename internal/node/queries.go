package node

import "github.com/quorate/quorate/internal/query/querylog"

// ownQueries are the queries of a node. There are none until its handlers are built.
type ownQueries struct{ node *Node }

// Queries describes the queries of some tenants.
func (n ownQueries) Queries(covers querylog.Covers) querylog.Report {
	if handlers := n.node.handlers.Load(); handlers != nil {
		return handlers.queries.Queries(covers)
	}
	return querylog.Report{}
}

// CancelQuery cancels a query.
func (n ownQueries) CancelQuery(id string) *querylog.Running {
	if handlers := n.node.handlers.Load(); handlers != nil {
		return handlers.queries.CancelQuery(id)
	}
	return nil
}
