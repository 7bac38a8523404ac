package receiver

import (
	"encoding/hex"
	"encoding/json"
	"net/http"
	"strings"
)

const (
	challengeIDPrefix = "msg_verification_"
	challengeDigits   = 64
)

// AnswerChallenge responds to the request that verifies a URL before a sentinel
// delivers to it, and reports whether m is that request. Otherwise it writes nothing.
//
// Handle, HandleBatch and Middleware call it, so their handlers see no challenge.
// Call it yourself only after Verify has accepted m.
func AnswerChallenge(w http.ResponseWriter, m Message) bool {
	challenge, ok := challengeOf(m)
	if !ok {
		return false
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write([]byte(`{"challenge":"` + challenge + `"}`)) // the sender reports a missing answer
	return true
}

// challengeOf matches strictly, because an event that is mistaken for a challenge is lost.
func challengeOf(m Message) (string, bool) {
	if !strings.HasPrefix(m.ID, challengeIDPrefix) {
		return "", false
	}
	var fields map[string]string
	if err := json.Unmarshal(m.Body, &fields); err != nil {
		return "", false
	}
	challenge := fields["challenge"]
	if _, err := hex.DecodeString(challenge); err != nil {
		return "", false
	}
	return challenge, len(fields) == 2 && fields["type"] == "verification" && len(challenge) == challengeDigits
}
