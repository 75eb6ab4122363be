package otlp

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"github.com/prometheus/common/model"
)

// Formats 18 and 19 derive instances by these rules. They serve until all nodes are upgraded, and for deltas that may
// have been stored before. So they must not change.

// formerThings are the things that those formats tell apart. Any attribute of one stands for all of them.
var formerThings = []trait{environmentName, ofCluster, namespaceName, ofHost, ofPod, ofContainer, processID, hostAddress, instanceKey}

// formerThingOf returns the thing that an attribute identifies, ofObject, or 0.
func formerThingOf(key string, is trait) trait {
	for _, thing := range formerThings {
		if thing&is != 0 {
			return thing
		}
	}
	for prefix := range strings.FieldsSeq(descriptivePrefixes) {
		if strings.HasPrefix(key, prefix) {
			return 0
		}
	}
	return ofObject
}

// toldApart returns the things that differ between two series if the labels for these things do. A pod is on one host.
func (has trait) toldApart() trait {
	if has&ofPod != 0 {
		return has | ofHost
	}
	return has
}

// formerInstance returns the instance of the current resource, and the things that it identifies and promoted attributes do not.
func (r *Request) formerInstance(s *scope) (instance labelList, missing trait) {
	if s.hasTarget(model.InstanceLabel) {
		return labelList{}, 0
	}
	parts := r.formerParts(s.hasTarget(model.JobLabel))
	var all, promoted trait
	for _, a := range parts {
		all |= a.formerThing
		if a.promoted {
			promoted |= a.formerThing
		}
	}
	missing = all &^ promoted.toldApart()
	if missing == 0 {
		return labelList{}, 0
	}
	return r.instanceOf(parts), missing
}

// formerParts returns the attributes of the current resource whose values form its instance.
func (r *Request) formerParts(isService bool) []*attribute {
	var parts []*attribute
	var all trait
	for _, i := range r.ofResource.sorted() {
		switch a := &r.ofResource.slots[i]; {
		case a.formerThing == 0, a.formerThing == ofObject && (isService || a.promoted), r.isEmpty(a):
		case a.formerThing == instanceKey:
			return []*attribute{a}
		default:
			parts, all = append(parts, a), all|a.formerThing
		}
	}
	if isService && all&(ofSender|hostAddress) == 0 {
		return nil
	}
	if all&ofSender != 0 {
		parts = slices.DeleteFunc(parts, func(a *attribute) bool { return a.formerThing == hostAddress })
	}
	slices.SortStableFunc(parts, func(a, b *attribute) int { return cmp.Compare(a.position, b.position) })
	return parts
}

// pointIdentifies reports whether the current point has its own instance, or repeats its resource's attributes for some things.
func (r *Request) pointIdentifies(things trait) bool {
	if !r.ofPoint.mayIdentify {
		return false
	}
	var repeated trait
	for i := range r.ofPoint.n {
		switch a := &r.ofPoint.slots[i]; {
		case a.formerThing == instanceKey && !r.isEmpty(a):
			return true
		case a.formerThing&^ofObject != 0 && r.resourceHas(a):
			repeated |= a.formerThing
		}
	}
	return things&^repeated.toldApart() == 0
}

// resourceHas reports whether the current resource has an attribute, with the same value that is not empty.
func (r *Request) resourceHas(a *attribute) bool {
	own := r.ofResource.find(a.key)
	return own != nil && bytes.Equal(own.message, a.message) && !r.isEmpty(a)
}
