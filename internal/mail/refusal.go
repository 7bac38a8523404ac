package mail

import (
	"regexp"

	gomail "github.com/wneessen/go-mail"
)

// A server can refuse the client or the sender in response to any command, and its codes do
// not tell whom it refuses. These patterns match the text of a response.
var (
	// quotedAddress is removed first, so that a tenant's choice of address decides nothing.
	quotedAddress = regexp.MustCompile(`\S+@\S+`)

	// responseText leaves out the library's description of the command.
	responseText = regexp.MustCompile(`(?s)\b[45]\d\d\b.*`)

	// senderRefusal matches a refusal of the client, its greeting, its account or the sender.
	senderRefusal = regexp.MustCompile(`(?i)\b(helo|ehlo) (command|name)|client host rejected|\b[45]\.(1\.[78]|4\.5|7\.(8|2[5-7]|57|60))\b` +
		`|sender (address|verify|identity|domain|denied|rejected|not)|(from|sending) (address|domain)|send ?as ?denied|not (allowed|authori[sz]ed) to send` +
		`|relay(ing)? (access |is )?(denied|not (permitted|allowed))|(unable|not permitted) to relay|authentication (is )?required|not authenticated` +
		`|not verified|unverified|(sending|submission|daily|hourly|monthly|relay)[a-z ]{0,16}(quota|limit)|credits exceeded|sending (is )?(paused|suspended|disabled)`)

	// messageRefusal matches a refusal of the recipient or the content.
	messageRefusal = regexp.MustCompile(`(?i)\b5\.(1\.\d+|2\.[1-4]|3\.4|6\.\d+)\b|recipient|mailbox|user unknown|(no such|unknown) user` +
		`|content|spam|virus|malware|attachment|too (big|large|long)|message size`)
)

// attribute decides whom a response to a recipient or to the data refuses. If a response to the
// data names nobody, the message is retried by itself: it is not lost, and delays no other.
func (e *Error) attribute(refusal *gomail.SendError, text string) {
	text = quotedAddress.ReplaceAllString(text, "")
	switch {
	case senderRefusal.MatchString(text):
		e.OfMessage = false
	case refusal.Reason != gomail.ErrSMTPRcptTo && !messageRefusal.MatchString(responseText.FindString(text)):
		e.Permanent = false
	}
}
