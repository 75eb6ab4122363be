package main

import "slices"

// verdict is what the attempts at a suite say of the current commit.
type verdict struct {
	outcome outcome
	// basis is the attempt that gave the outcome. For notRun, it is the one that explains it, or nil.
	basis *attempt
	// seed is the one that the next attempt must use, or 0 for a fresh one.
	seed uint64
	// unsteady are failures on the current files whose seed has passed afterwards.
	unsteady []attempt
}

// verdictOf takes the attempts at one suite, the oldest first, and the hash of its current inputs.
func verdictOf(attempts []attempt, inputs string) verdict {
	var unsteady []attempt
	for i, a := range slices.Backward(attempts) {
		if a.Outcome != failed {
			continue
		}
		current, repeated := a.Inputs == inputs, hasPassedSince(a, attempts[i+1:], inputs)
		switch {
		case current && repeated && !a.FoundByFuzzer:
			unsteady = append(unsteady, a)
		case current:
			return verdict{outcome: failed, basis: &a, seed: a.Seed}
		case !repeated: // a change may have mended it, which only its seed can show
			return verdict{outcome: notRun, basis: &a, seed: a.Seed}
		}
	}
	for _, a := range slices.Backward(attempts) {
		if a.Outcome == passed && a.Inputs == inputs {
			return verdict{outcome: passed, basis: &a, unsteady: unsteady}
		}
	}
	if len(attempts) == 0 {
		return verdict{outcome: notRun}
	}
	last := attempts[len(attempts)-1]
	v := verdict{outcome: notRun, basis: &last}
	if last.Outcome == notRun { // it may have been interrupted because its log showed a failure
		v.seed = last.Seed
	}
	return v
}

// hasPassedSince tells whether a later attempt has passed with the seed of a failure. A failure on the
// current files needs a pass on those.
func hasPassedSince(failure attempt, later []attempt, inputs string) bool {
	return slices.ContainsFunc(later, func(a attempt) bool {
		if a.Outcome != passed || a.Seed != failure.Seed {
			return false
		}
		return failure.Inputs != inputs || a.Inputs == inputs
	})
}
