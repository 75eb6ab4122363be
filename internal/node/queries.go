package node

import "github.com/quorate/quorate/internal/query/querylog"

// ownQueries are the queries of a node. There are none until its edges are built.
type ownQueries struct{ node *Node }

// Queries describes the queries of some tenants.
func (n ownQueries) Queries(covers querylog.Covers) querylog.Report {
	if edges := n.node.edges.Load(); edges != nil {
		return edges.queries.Queries(covers)
	}
	return querylog.Report{}
}

// CancelQuery cancels a query.
func (n ownQueries) CancelQuery(id string) *querylog.Running {
	if edges := n.node.edges.Load(); edges != nil {
		return edges.queries.CancelQuery(id)
	}
	return nil
}
