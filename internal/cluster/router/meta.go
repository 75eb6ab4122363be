package router

import (
	"context"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/wire"
	"github.com/quorate/quorate/metasvc"
)

// Meta is the part of the metadata client that the router needs.
type Meta interface {
	// TenantMap returns a tenant's record and the newest map, both of the same version.
	// The error is NotFound for an ID that was never assigned or whose tenant was
	// deleted.
	TenantMap(ctx context.Context, id quorate.TenantID) (metasvc.Tenant, *metasvc.Map, error)
	// Map returns the newest map, which may not be current.
	Map() *metasvc.Map
	// ConfirmMap updates the map, so that it has everything committed before the call.
	ConfirmMap(ctx context.Context) error
	// MapCurrent reports whether the map lease is valid (PROTOCOL 7).
	MapCurrent() bool
	// AwaitMap waits until the map differs from seen, and returns it.
	AwaitMap(ctx context.Context, seen *metasvc.Map) (*metasvc.Map, error)
	// ConfirmBounds asks the metadata leader for a set's bounds version.
	ConfirmBounds(ctx context.Context, set quorate.ReplicaSetID) (quorate.BoundsVersion, error)

	// EnsureBucket returns the policy's open bucket that covers ts (ms). It creates the
	// bucket if there is none. The error is Invalid if no bucket may cover that time,
	// and Unavailable if the budget is used up or there is no leader.
	EnsureBucket(ctx context.Context, policy quorate.PolicyID, ts int64) (*metasvc.Bucket, error)
	// EnsureOverlay returns the overlay that takes the late samples of a sealed set. It
	// creates the overlay if there is none.
	EnsureOverlay(ctx context.Context, sealed quorate.ReplicaSetID) (*metasvc.ReplicaSet, error)
	// RequestSeal requests that open sets are sealed now.
	RequestSeal(ctx context.Context, sets []quorate.ReplicaSetID) error
	// Delete records a deletion on sealed sets. It returns when the deletion is
	// effective on every node (PROTOCOL 19).
	Delete(ctx context.Context, d wire.Deletion, sets []quorate.ReplicaSetID) (uint64, error)
}

// ClientMeta makes the metadata client a Meta.
type ClientMeta struct{ *metasvc.Client }

var _ Meta = ClientMeta{}

// TenantMap returns a tenant with the map of the same version.
func (m ClientMeta) TenantMap(ctx context.Context, id quorate.TenantID) (metasvc.Tenant, *metasvc.Map, error) {
	return m.TenantByID(ctx, id)
}
