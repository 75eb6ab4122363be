// Package fairqueue shares the budgets and queues of a node between tenants.
//
// A Usage records who holds what of a budget. A Queue is a weighted fair queue on top of one: a turn is one use of a slot,
// or of several. Both follow the same rules:
//
//   - A tenant that is alone may use everything.
//   - The others always have a quarter, whatever the largest tenant holds (Level.Fits).
//   - A request that waits for a slow client loses what it holds if others need it (Hold.Await, Hold.Reclaim).
package fairqueue
