package interchange

import (
	"fmt"
	"slices"

	"github.com/quorate/quorate/internal/transfer/blockmerge"
)

// A bucket changes between two runs: blocks are compacted, uploaded late, repaired or downsampled. Sending a day again is
// harmless if its samples are chosen as before. Otherwise the server would get both replicas of a pair after all.

// sourceKey names the tenant, the external labels and the day of a part of blocks.
func sourceKey(p *part) string {
	return fmt.Sprintf("%s %s %d", p.tenant, p.merged.Source.Labels, blockmerge.DayOf(p.span.Min))
}

// protect marks the parts as done that must not be sent over what earlier runs have sent, and notes what they may lack.
func (b *blockImport) protect(parts []*part, state *importState, own *importRecord) {
	if b == nil {
		return
	}
	sent := sentBySource(state, own)
	for _, p := range parts {
		if p.merged == nil {
			continue
		}
		damage := own.Parts[p.id].Damage
		var change blockmerge.Change
		if !p.done {
			change, damage = changeSince(sent[sourceKey(p)], p)
		}
		if change.Mixes || damage != "" {
			p.done = true
		}
		advice := fmt.Sprintf("import it with --replace --from=%s --to=%s", formatTime(p.span.Min), formatTime(p.span.Max+1))
		switch {
		case damage != "":
			b.missed = append(b.missed, fmt.Errorf("%s was sent by an earlier run, and %s; after a repair, %s", p.name, damage, advice))
		case change.Mixes && change.Adds:
			b.missed = append(b.missed, fmt.Errorf("%s: an earlier run has sent that day from other replicas or resolutions, whose samples must not mix with these; %s", p.name, advice))
		}
	}
}

// sentBySource returns the parts of blocks that runs with the same destination and selectors have begun.
func sentBySource(state *importState, own *importRecord) map[string][]partState {
	sent := map[string][]partState{}
	for _, r := range state.Imports {
		if !r.isTo(own) || !slices.Equal(r.Match, own.Match) {
			continue
		}
		for _, s := range r.Parts {
			if s.Source != "" {
				sent[s.Source] = append(sent[s.Source], s)
			}
		}
	}
	return sent
}

// changeSince compares a part with the earlier ones of its day. It also returns the damage that one of them has skipped.
func changeSince(earlier []partState, p *part) (all blockmerge.Change, damage string) {
	now := p.merged.Inputs()
	var finished []blockmerge.Input
	for _, s := range earlier {
		all.Mixes = all.Mixes || blockmerge.Compare(s.Choice, now).Mixes
		if s.Done {
			finished = append(finished, s.Choice...)
		}
		overlaps := func(input blockmerge.Input) bool {
			return slices.ContainsFunc(input.Spans, func(span blockmerge.Span) bool { return !span.Within(p.span).IsEmpty() })
		}
		if s.Damage != "" && slices.ContainsFunc(s.Choice, overlaps) {
			damage = s.Damage
		}
	}
	all.Adds = blockmerge.Compare(finished, now).Adds
	return all, damage
}
