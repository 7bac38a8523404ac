package engine

// Reasons why a callback wasn't verified.
const (
	ChallengeFailed  = "challenge_failed" // the secret is malformed, or the answer didn't give the challenge back
	ChallengeTimeout = "timeout"          // no answer in time, or no connection
	ChallengeNoHTTPS = "non_https"        // the URL's scheme
	ChallengeBlocked = "ssrf_blocked"     // the URL or its address isn't public, or the answer was a redirect
	ChallengeStatus  = "non_2xx"
)

// ChallengeError says why a callback wasn't verified. It holds no part of its URL.
type ChallengeError struct {
	Reason string // one of those above
	Detail string // for people
	Secret bool   // it is the secret that was refused
}

func (e *ChallengeError) Error() string {
	return "callback verification failed: " + e.Reason + ": " + e.Detail
}
