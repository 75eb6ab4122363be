package hatracker

import (
	"fmt"
	"slices"
	"strings"

	"github.com/prometheus/common/model"

	"github.com/quorate/quorate/internal/tenant/haclaim"
	"github.com/quorate/quorate/internal/tenant/limits"
)

// setBothLabels is the advice for series that lack an HA label.
const setBothLabels = "make both HA labels external labels of each server, or with OTLP name them in otlp.promote_resource_attributes"

// isReserved reports whether exporters and targets cannot have a label.
func isReserved(label string) bool { return strings.HasPrefix(label, model.ReservedLabelPrefix) }

// missingLabels names the HA labels that a series without a claim lacks.
func missingLabels(t haclaim.Traits, options limits.Pairs) string {
	switch {
	case t.HasCluster:
		return "the label " + options.ReplicaLabel
	case t.HasReplica:
		return "the label " + options.ClusterLabel
	}
	return "the labels " + options.ClusterLabel + " and " + options.ReplicaLabel
}

// checkMissingLabels warns if a request alone shows that the HA labels do not reach all series of a
// server. A cluster label does not show that, because many single senders have one.
func (e *Elections) checkMissingLabels(r *haclaim.Request) {
	for _, x := range r.Examples {
		if x.Claim != haclaim.Unclaimed || !x.InfoClaimed && (!x.HasReplica || !isReserved(r.Options.ReplicaLabel)) {
			continue
		}
		series, missing := r.Labels.Stored(x.Series), missingLabels(x.Traits, r.Options)
		switch {
		case series == nil:
			continue
		case x.InfoClaimed:
			e.warn(r, "%s is not deduplicated, because only its target_info has %s; make both HA labels attributes of the data points, or name them in otlp.promote_resource_attributes",
				describe(series), missing)
		default:
			e.warn(r, "%s is not deduplicated, because it lacks %s; %s", describe(series), missing, setBothLabels)
		}
		return
	}
}

// maxUnsplit is the number of series up to which a request is taken to have whole scrapes. Senders
// cut larger ones into batches, of which only the last has the metric up.
const maxUnsplit = 100

// checkReplicaLabel warns if a request names several replicas of one group by a label that
// exporters may use too. Such series do not say which server has sent them. The servers behind a relay
// differ from them by sending up. claims begin with those that have it.
func (e *Elections) checkReplicaLabel(r *haclaim.Request, claims []*haclaim.Claim) {
	label := r.Options.ReplicaLabel
	isServer := func(c *haclaim.Claim) bool { return c.Up || e.homes.has(senderOf(r, c)) }
	if isReserved(label) || !r.Import && !slices.ContainsFunc(claims, isServer) {
		return
	}
	series := 0
	for _, c := range claims {
		series += c.Series
	}
	isOwnLabel := func(c *haclaim.Claim) bool {
		return !isServer(c) && (series <= maxUnsplit || e.strangers.note(senderOf(r, c), e.now()) >= timingOf(r).gap())
	}
	first := make(map[string]*haclaim.Claim)
	for _, c := range claims {
		other, again := first[c.Cluster]
		if !again {
			first[c.Cluster] = c
		} else if r.Import || isOwnLabel(c) || isOwnLabel(other) {
			r.Warning = fmt.Sprintf("one request of HA cluster %q has %s=%q and %s=%q: series with a label %[2]s of their own are taken for copies, and lost; set ha_replica_label to a label that no series has, such as __replica__",
				c.Cluster, label, other.Replica, label, c.Replica)
			e.tellOperator(r.Tenant, r.Warning, true)
			return
		}
	}
}
