package receivertest

import "encoding/json"

// EchoChallenge is a Script that passes a sentinel's challenge, and accepts any other request.
func EchoChallenge(_ int, r Request) Answer {
	var in struct{ Type, Challenge string }
	if json.Unmarshal(r.Body, &in) != nil || in.Type != "verification" {
		return Answer{}
	}
	return Answer{Body: `{"challenge":"` + in.Challenge + `"}`}
}
