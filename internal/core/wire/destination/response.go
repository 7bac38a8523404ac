package destination

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
)

// serviceError is an error in a response. Its code is empty if the response is not one of AWS's.
type serviceError struct {
	code    string
	message string // may quote the request, so it stays out of an attempt's message
}

var (
	errorCode = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9.]{0,79}$`)
	// An error's XML may be truncated, so it is not parsed as a document.
	xmlCode    = regexp.MustCompile(`<Code>([^<]*)</Code>`)
	xmlMessage = regexp.MustCompile(`<Message>([^<]*)`)
)

// newServiceError accepts a code with a namespace, such as com.amazonaws.sqs#QueueDoesNotExist.
func newServiceError(code, message string) *serviceError {
	code, _, _ = strings.Cut(code, ":")
	code = code[strings.LastIndex(code, "#")+1:]
	if !errorCode.MatchString(code) {
		return &serviceError{}
	}
	return &serviceError{code: code, message: message}
}

// responseError reads an error in JSON or XML. Some servers use XML for a JSON request.
func responseError(res *egress.Result) *serviceError {
	var body struct {
		Type    string `json:"__type"`
		Code    string `json:"code"`
		Message string `json:"message"`
	}
	if err := json.Unmarshal(res.Body, &body); err == nil {
		return newServiceError(cmp.Or(body.Type, body.Code, errorTypeHeader(res)), body.Message)
	}
	return newServiceError(cmp.Or(firstGroup(xmlCode, res.Body), errorTypeHeader(res)), firstGroup(xmlMessage, res.Body))
}

func firstGroup(pattern *regexp.Regexp, text []byte) string {
	match := pattern.FindSubmatch(text)
	if match == nil {
		return ""
	}
	return string(match[1])
}

func errorTypeHeader(res *egress.Result) string { return responseHeader(res, "x-amzn-errortype") }

// responseHeader takes a name in lower case.
func responseHeader(res *egress.Result, name string) string {
	for line := range strings.Lines(res.Header) {
		if value, found := strings.CutPrefix(line, name+":"); found {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// ReadResponse applies the service's verdict to the result of a request. A failure gets a
// message with the service's error code and advice, and throttling gets the status 429.
func ReadResponse(d *surehook.Destination, m *Message, res *egress.Result) {
	s := services[d.Type]
	var failure *serviceError
	switch {
	case res.Code == surehook.OK:
		failure = s.failure(m, res)
		if failure == nil {
			return
		}
		res.Code = surehook.DestinationFailed
	case res.Status < http.StatusMultipleChoices: // there was no complete response
		return
	default:
		failure = responseError(res)
	}
	why := s.causeOf(failure, res.Status)
	res.Err = strings.TrimSpace(fmt.Sprintf("%s%d %s", s.responsePrefix(), res.Status, failure.code))
	if text := advice(why, s, d); text != "" {
		res.Err += ": " + text
	}
	switch why {
	case throttled:
		res.Code = surehook.Status429
		res.Status = http.StatusTooManyRequests
	case messageTooLarge:
		res.Code = surehook.PayloadTooLarge
	case invalidMessage:
		res.Code = surehook.MessageRejected
	case wrongSignature:
		res.Body = nil // S3 quotes the signed request in hexadecimal, with the session token
	default:
	}
}

func (s *service) responsePrefix() string { return s.name + " responded with " }

// Explains reports whether the code and message of a failed attempt are a destination's.
// Such a message says what to do, and names none of the operator's addresses.
func Explains(code surehook.Code, message string) bool {
	if slices.Contains([]surehook.Code{surehook.CredentialsFailed, surehook.DestinationFailed, surehook.MessageRejected}, code) {
		return true
	}
	for _, s := range services {
		if strings.HasPrefix(message, s.responsePrefix()) {
			return true
		}
	}
	return strings.HasPrefix(message, tooLargePrefix)
}

// CredentialsRefused reports whether new temporary credentials could change a result.
func CredentialsRefused(res *egress.Result) bool {
	if res.Status < http.StatusBadRequest {
		return false
	}
	switch causes[responseError(res).code] {
	case expiredCredentials, unknownKey, accessDenied: // revoking a role's sessions denies access
		return true
	default:
		return false
	}
}
