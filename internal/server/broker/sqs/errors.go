package sqs

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/smithy-go"

	"github.com/surehook/surehook/internal/source"
)

// credentialCodes are the errors with which AWS rejects a key, before it looks at any policy.
var credentialCodes = []string{"InvalidClientTokenId", "InvalidAccessKeyId", "UnrecognizedClient", "SignatureDoesNotMatch", "InvalidSignature",
	"IncompleteSignature", "ExpiredToken", "InvalidSecurity", "MissingAuthenticationToken", "AuthFailure"}

var xmlCode = regexp.MustCompile(`<Code>([\w.]{1,100})</Code>`)

// errorCode returns the code of an error response, or "". Some servers refuse a JSON
// request in XML, which the SDK cannot read.
func errorCode(err error) string {
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		return api.ErrorCode()
	}
	unread, ok := errors.AsType[*smithy.DeserializationError](err)
	if !ok {
		return ""
	}
	match := xmlCode.FindSubmatch(unread.Snapshot)
	if match == nil {
		return ""
	}
	return string(match[1])
}

func isForbidden(err error) bool {
	response, ok := errors.AsType[*awshttp.ResponseError](err)
	return ok && response.HTTPStatusCode() == http.StatusForbidden
}

// explain names the cause of a failed call. action is the IAM action that the call needs.
func explain(action string, err error) error {
	code := errorCode(err)
	switch {
	case slices.Contains(credentialCodes, strings.TrimSuffix(code, "Exception")):
		// The response is left out, because it can quote the signed request with its session token.
		return source.WithReason(source.ReasonCredentials, fmt.Errorf("SQS rejects the AWS credentials (%s): check the access key, its secret and the clock", code))
	case strings.HasSuffix(code, "NonExistentQueue"), code == "QueueDoesNotExist":
		return source.WithReason(source.ReasonNotFound, fmt.Errorf("the SQS queue does not exist (%s): check queue_url and region", code))
	case strings.HasPrefix(code, "AccessDenied"):
		return source.WithReason(source.ReasonPermission, fmt.Errorf("SQS denies access (%s): allow %s", code, action))
	case isForbidden(err):
		return source.WithReason(source.ReasonPermission, fmt.Errorf("%s is forbidden; check the AWS credentials and their policy: %w", action, err))
	}
	return fmt.Errorf("calling %s: %w", action, err)
}

func isDenied(err error) bool {
	return source.ReasonOf(err, source.ReasonBroker) == source.ReasonPermission
}
