package sqs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"github.com/surehook/surehook/internal/source"
)

// credentialCodes are the errors with which AWS rejects a key, before it looks at any policy.
var credentialCodes = []string{"InvalidClientTokenId", "InvalidAccessKeyId", "UnrecognizedClient", "SignatureDoesNotMatch", "InvalidSignature",
	"IncompleteSignature", "ExpiredToken", "InvalidSecurity", "MissingAuthenticationToken", "AuthFailure"}

var xmlCode = regexp.MustCompile(`<Code>([\w.]{1,100})</Code>`)

// maxErrorBody is the most that is read of an error response.
const maxErrorBody = 64 << 10

// keepXMLErrors puts the text of an error response in XML into the error, for errorCode.
// The SDK keeps only the bytes that its JSON decoder has read, which end before the code.
func keepXMLErrors(o *sqs.Options) {
	o.APIOptions = append(o.APIOptions, func(stack *middleware.Stack) error {
		return stack.Deserialize.Add(middleware.DeserializeMiddlewareFunc("KeepXMLErrors", readXMLError), middleware.After)
	})
}

func readXMLError(ctx context.Context, in middleware.DeserializeInput, next middleware.DeserializeHandler) (middleware.DeserializeOutput, middleware.Metadata, error) {
	out, metadata, err := next.HandleDeserialize(ctx, in)
	response, ok := out.RawResponse.(*smithyhttp.Response)
	if err != nil || !ok || response.StatusCode < http.StatusBadRequest {
		return out, metadata, err
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, maxErrorBody))
	_ = response.Body.Close() // it was only read
	response.Body = io.NopCloser(bytes.NewReader(body))
	if err == nil && bytes.HasPrefix(bytes.TrimSpace(body), []byte("<")) {
		err = errors.New("the response is not JSON")
	}
	if err != nil {
		return out, metadata, &smithy.DeserializationError{Err: err, Snapshot: body}
	}
	return out, metadata, nil
}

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
