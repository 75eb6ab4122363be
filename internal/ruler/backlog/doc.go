// Package backlog estimates from which time on a tenant's samples may still be in the queues of its
// senders, because the cluster has not taken them. Rules wait for those samples.
//
// Senders do not say what they have queued. So each node infers it from three things:
//
//   - An outage: for some time, no node was ready. All senders have a backlog then.
//   - Writes of current samples that fail with a status that senders retry.
//   - Old samples that arrive after one of these, in any order. More of them may follow.
//
// Each of these is a hold, which ends by itself. A node with holds reports them to all others once
// a second. A healthy cluster exchanges no messages.
//
// A node that restarts during a long backlog goes on to expect it.
//
// Old samples alone start no hold. So neither an import nor the outage of one sender delays rules.
package backlog
