// Package haclaim has what the write handler and the HA tracker tell each other about a request.
// It keeps the handler independent of the metadata.
package haclaim

import (
	"context"
	"errors"
	"math"

	"github.com/quorate/quorate"
	"github.com/quorate/quorate/internal/tenant/limits"
)

// Judge decides which samples of HA clusters are stored. It is called concurrently.
type Judge interface {
	// Decide sets the verdict of each claim, just before the samples are stored.
	Decide(ctx context.Context, r *Request)
	// LookUp removes from each doubt the times of the samples that are to be dropped.
	LookUp(ctx context.Context, r *Request, doubts []Doubt) error
}

// Request is a write request, or one part of a large one.
type Request struct {
	Tenant  quorate.TenantID
	Options limits.Pairs
	// Import means that the sender wants all samples stored.
	Import bool
	// Forwarded means that the sender is a forwarder, which has one queue for all servers.
	Forwarded  bool
	Connection Connection
	Claims     []Claim
	// Examples are some of the series, with and without a claim. Labels has their labels.
	Examples []Example
	Labels   LabelSource
	// Warning is set by the Judge if the result may not be what the sender wants.
	Warning string
}

// None is the time of the newest of no samples.
const None = math.MinInt64

// Claim stands for the series of a request that have the same cluster and replica labels. The
// labels claim a sender, but Prometheus does not overwrite a series' own labels.
type Claim struct {
	Cluster, Replica string
	// Series counts the series. Up is true if the metric up is among them.
	Series int
	Up     bool
	// Newest and Early are times (ms) of newest samples, or None. Early is for the samples that are
	// more than the failover time ahead of the node's clock, and Newest for the others.
	Newest, Early int64
	// Oldest is the time (ms) of the oldest sample, if there is one.
	Oldest int64

	Verdict Verdict
}

// Unclaimed is the Claim of an Example that lacks the cluster label, the replica label or both.
const Unclaimed = -1

// Example is a series by which the Judge checks the configuration of its sender.
type Example struct {
	Traits

	// InfoClaimed means that the series has no claim, but the target_info of its resource has one.
	InfoClaimed bool
	// Series is its position in the request. Claim is that of its claim, or Unclaimed.
	Series, Claim int
	// Key identifies the series, with the replica label, across requests.
	Key uint64
	// Time is that of its newest sample, in ms.
	Time int64
}

// Traits are what the labels of a series say, as they were sent.
type Traits struct {
	// Up means that its metric is up.
	Up bool
	// HasCluster and HasReplica say which of the two HA labels it has.
	HasCluster, HasReplica bool
}

// LabelSource parses labels on demand. It is valid during Judge.Decide.
type LabelSource interface {
	// Stored returns a copy of the canonical labels under which the series at a position is stored,
	// or nil if they are invalid.
	Stored(series int) []byte
}

// ErrStandby is in a Verdict's error if its sender only waits for the elected replica's next
// samples. That happens in a healthy pair, so it is no failure.
var ErrStandby = errors.New("the standby must keep its samples")

// Verdict says what happens to the samples of a claim. The zero value stores all.
type Verdict struct {
	// Err is of kind Invalid if the samples are rejected. After any other error, the sender must
	// send them again.
	Err error
	// Fate judges a sample by its time (ms).
	Fate func(t int64) Fate
	// Stored, unless it is nil, must be called once samples of the request are stored.
	Stored func()
}

// Fate is what happens to one sample.
type Fate uint8

const (
	// Store stores the sample.
	Store Fate = iota
	// Drop drops it, because another server's samples of its time are stored.
	Drop
	// LookUp leaves the decision to Judge.LookUp.
	LookUp
)

// Doubt is a series with samples whose fate is LookUp.
type Doubt struct {
	Claim *Claim
	// Labels are the canonical labels under which the series is stored.
	Labels []byte
	// Times are those of the samples, ascending. There is at least one.
	Times []int64
}
