package links

// Fault says how a link is broken. Nodes send each other its number.
type Fault uint32

// The faults, in the order in which a round of probes finds them.
const (
	// Sound is no fault.
	Sound Fault = iota
	// NoAnswer means that even small requests fail.
	NoAnswer
	// Gone means that connections are refused, or something else answers at the node's address.
	Gone
	// LargeRequestsLost and LargeAnswersLost mean that small messages pass and those of several packets
	// do not, as with a wrong MTU.
	LargeRequestsLost
	LargeAnswersLost
	// RequestsSlow and AnswersSlow mean that the link carries less than 2 Mbit/s in that direction.
	RequestsSlow
	AnswersSlow
)

// String returns the fault's name in logs and in the admin API.
func (f Fault) String() string {
	switch f {
	case Sound:
		return "sound"
	case Gone:
		return "refused"
	case LargeRequestsLost:
		return "large_requests_lost"
	case LargeAnswersLost:
		return "large_answers_lost"
	case RequestsSlow:
		return "requests_slow"
	case AnswersSlow:
		return "answers_slow"
	default:
		return "no_answer"
	}
}

// isSlow reports whether the link works, but is too thin.
func (f Fault) isSlow() bool { return f == RequestsSlow || f == AnswersSlow }
