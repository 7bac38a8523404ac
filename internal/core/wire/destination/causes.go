package destination

import (
	"cmp"
	"net/http"
	"regexp"

	"github.com/surehook/surehook"
)

// cause groups the error codes that need the same response.
type cause int

const (
	otherCause cause = iota
	notTheService
	throttled
	messageTooLarge
	invalidMessage
	accessDenied
	kmsFailed
	unknownKey
	expiredCredentials
	wrongSignature
	wrongRegion
	clockSkew
	noQueue
	noBucket
	noBus
	otherMessage
)

const (
	busNotFound      = "ResourceNotFoundException"
	checksumMismatch = "ChecksumMismatch" // not a code of AWS
)

var causes = map[string]cause{
	"Throttling":               throttled,
	"ThrottlingException":      throttled,
	"ThrottledException":       throttled,
	"RequestThrottled":         throttled,
	"RequestLimitExceeded":     throttled,
	"TooManyRequests":          throttled,
	"TooManyRequestsException": throttled,
	"SlowDown":                 throttled,
	"SlowDownWrite":            throttled,
	"KmsThrottled":             throttled,
	"KMS.ThrottlingException":  throttled,

	"EntityTooLarge":         messageTooLarge,
	"InvalidMessageContents": invalidMessage,
	"MalformedDetail":        invalidMessage,

	"AccessDenied":                        accessDenied,
	"AccessDeniedException":               accessDenied,
	"NotAuthorized":                       accessDenied,
	"NotAuthorizedForSourceException":     accessDenied,
	"NotAuthorizedForDetailTypeException": accessDenied,

	"KmsAccessDenied":           kmsFailed,
	"KmsDisabled":               kmsFailed,
	"KmsInvalidKeyUsage":        kmsFailed,
	"KmsInvalidState":           kmsFailed,
	"KmsNotFound":               kmsFailed,
	"KMS.AccessDeniedException": kmsFailed,
	"KMS.DisabledException":     kmsFailed,
	"KMS.NotFoundException":     kmsFailed,

	"InvalidAccessKeyId":          unknownKey,
	"InvalidClientTokenId":        unknownKey,
	"UnrecognizedClientException": unknownKey,
	"ExpiredToken":                expiredCredentials,
	"ExpiredTokenException":       expiredCredentials,
	"SignatureDoesNotMatch":       wrongSignature,
	"InvalidSignatureException":   wrongSignature,

	"AuthorizationHeaderMalformed":       wrongRegion,
	"IllegalLocationConstraintException": wrongRegion,
	"PermanentRedirect":                  wrongRegion,
	"TemporaryRedirect":                  wrongRegion,
	"RequestExpired":                     clockSkew,
	"RequestTimeTooSkewed":               clockSkew,

	"AWS.SimpleQueueService.NonExistentQueue": noQueue,
	"InvalidAddress":    noQueue,
	"QueueDoesNotExist": noQueue,
	"NoSuchBucket":      noBucket,
	busNotFound:         noBus,

	checksumMismatch: otherMessage,
}

// messageCauses finds the causes that have no error code of their own. A queue's size
// limit is one: its owner may set it below the service's.
var messageCauses = []struct {
	message *regexp.Regexp
	cause   cause
}{
	{regexp.MustCompile(`Message must be shorter than \d+ bytes`), messageTooLarge},
	{regexp.MustCompile(`^Total size of the entries in the request is over the limit`), messageTooLarge},
	{regexp.MustCompile(`is not authorized to perform: kms:`), kmsFailed},
	{regexp.MustCompile(`^Signature (expired|not yet current)`), clockSkew},
}

func (s *service) causeOf(e *serviceError, status int) cause {
	for _, known := range messageCauses {
		if known.message.MatchString(e.message) {
			return known.cause
		}
	}
	if known := cmp.Or(s.causes[e.code], causes[e.code]); known != otherCause {
		return known
	}
	switch {
	case status == http.StatusTooManyRequests:
		return throttled
	case status == http.StatusRequestEntityTooLarge:
		return messageTooLarge
	case e.code != "", status >= http.StatusInternalServerError:
		return otherCause
	}
	return notTheService
}

// advice tells the endpoint's owner what to do. It is empty for otherCause.
func advice(why cause, s *service, d *surehook.Destination) string {
	return map[cause]string{
		notTheService:      "the response is not a result of the " + s.name + " API; check the URL",
		throttled:          "the service is throttling requests, so deliveries slow down; raise its quota if this continues",
		messageTooLarge:    "the message is too large; raise the destination's size limit if it has one, or use the thin envelope or a transform",
		invalidMessage:     "the service cannot accept this body; change the envelope or the transform, then replay",
		accessDenied:       "allow " + s.action + " for these credentials, and check that the resource's policy does not deny it",
		kmsFailed:          "check that the KMS key is enabled, and allow kms:GenerateDataKey and kms:Decrypt on it",
		unknownKey:         "the access key does not exist or is inactive; check access_key_id",
		expiredCredentials: "the temporary credentials have expired; the next attempt gets new ones",
		wrongSignature:     "check secret_access_key, and that the region is " + d.Region,
		wrongRegion:        "the bucket is not in " + d.Region + "; correct the region and the URL",
		clockSkew:          "the sender's clock is wrong; its operator must correct it",
		noQueue:            "the queue does not exist, or these credentials may not use it; check the URL",
		noBucket:           "the bucket does not exist; check that the URL's host or the first part of its path names it",
		noBus:              "the event bus does not exist in " + d.Region + "; check event_bus",
		otherMessage:       "the response confirms a different body; check the URL, and any proxy in between",
	}[why]
}
