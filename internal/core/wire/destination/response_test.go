package destination_test

import (
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/wire/destination"
)

func result(status int, body string) egress.Result {
	codes := map[int]surehook.Code{2: surehook.OK, 3: surehook.Redirect, 4: surehook.Status4xx, 5: surehook.Status5xx}
	return egress.Result{Code: codes[status/100], Status: status, Body: []byte(body)}
}

func TestResponsesBecomeOutcomesWithAdvice(t *testing.T) {
	failedEntry := func(code string) string {
		return `{"FailedEntryCount":1,"Entries":[{"ErrorCode":"` + code + `","ErrorMessage":"private"}]}`
	}
	for _, c := range []struct {
		to      *surehook.Destination
		status  int
		body    string
		code    surehook.Code
		message string
	}{
		{sqs, 200, `{"MessageId":"1"}`, surehook.OK, ""},
		{sqs, 200, `<html>private</html>`, surehook.DestinationFailed, "check the URL"},
		{sqs, 200, `{"MessageId":"1`, surehook.DestinationFailed, "check the URL"},
		{sqs, 400, `{"__type":"com.amazonaws.sqs#RequestThrottled"}`, surehook.Status429, "SQS responded with 400 RequestThrottled"},
		{sqs, 403, `<ErrorResponse><Error><Code>AccessDenied</Code><Message>private`, surehook.Status4xx, "AccessDenied: allow sqs:SendMessage"},
		{sqs, 400, `{"__type":"com.amazonaws.sqs#QueueDoesNotExist","message":"private"}`, surehook.Status4xx, "the queue does not exist"},
		{sqs, 400, `{"__type":"InvalidParameterValue","message":"Reason: Message must be shorter than 1024 bytes."}`, surehook.PayloadTooLarge, "too large"},
		{sqs, 400, `{"__type":"InvalidParameterValue","message":"private"}`, surehook.Status4xx, "400 InvalidParameterValue"},
		{sqs, 400, `{"__type":"InvalidMessageContents"}`, surehook.MessageRejected, "InvalidMessageContents"},
		{sqs, 400, `{"__type":"KmsAccessDenied"}`, surehook.Status4xx, "kms:GenerateDataKey"},
		{sqs, 400, `{"__type":"private text"}`, surehook.Status4xx, "check the URL"},
		{s3, 400, `<Error><Code>InvalidArgument</Code></Error>`, surehook.Status4xx, "InvalidArgument"},
		{s3, 200, "\n<!doctype html>private", surehook.DestinationFailed, "check the URL"},
		{s3, 200, `<Error><Code>InternalError</Code></Error>`, surehook.DestinationFailed, "200 InternalError"},
		{s3, 503, `<Error><Code>SlowDown</Code></Error>`, surehook.Status429, "503 SlowDown"},
		{s3, 500, `<Error><Code>InternalError</Code></Error>`, surehook.Status5xx, "S3 responded with 500 InternalError"},
		{s3, 301, `<Error><Code>PermanentRedirect</Code></Error>`, surehook.Redirect, "not in us-east-1"},
		{s3, 403, `<Code>AccessDenied</Code><Message>private is not authorized to perform: kms:Decrypt`, surehook.Status4xx, "kms:GenerateDataKey"},
		{s3, 413, `private`, surehook.PayloadTooLarge, "too large"},
		{bus, 200, `{"FailedEntryCount":0,"Entries":[{"EventId":"1"}]}`, surehook.OK, ""},
		{bus, 200, `{"FailedEntryCount":1,"Entries":[{}]}`, surehook.DestinationFailed, "200"},
		{bus, 200, `{}`, surehook.DestinationFailed, "200"},
		{bus, 200, failedEntry("InternalFailure"), surehook.DestinationFailed, "200 InternalFailure"},
		{bus, 200, failedEntry("ThrottlingException"), surehook.Status429, "throttling"},
		{bus, 200, failedEntry("InvalidArgument"), surehook.MessageRejected, "InvalidArgument"},
		{bus, 200, failedEntry("MalformedDetail"), surehook.MessageRejected, "MalformedDetail"},
		{bus, 200, failedEntry("NotAuthorizedForSourceException"), surehook.DestinationFailed, "allow events:PutEvents"},
		{bus, 400, `{"__type":"InvalidSignatureException","Message":"Signature expired: private"}`, surehook.Status4xx, "clock"},
	} {
		res := result(c.status, c.body)
		destination.ReadResponse(c.to, &destination.Message{}, &res)
		if res.Code != c.code || !strings.Contains(res.Err, c.message) || strings.Contains(res.Err, "private") {
			t.Errorf("%d %s: got %q, %s", c.status, c.body, res.Code, res.Err)
		}
		if (res.Status == 429) != (c.code == surehook.Status429) {
			t.Errorf("%d %s: status %d", c.status, c.body, res.Status)
		}
	}
}

func TestAnIncompleteResponseKeepsItsOutcome(t *testing.T) {
	res := egress.Result{Code: surehook.Timeout, Status: 200, Err: "timed out reading the response"}
	destination.ReadResponse(sqs, &destination.Message{}, &res)
	if res.Code != surehook.Timeout || res.Err != "timed out reading the response" {
		t.Errorf("%+v", res)
	}
}

func TestAQuotedRequestIsNotKept(t *testing.T) {
	res := result(403, `<Error><Code>SignatureDoesNotMatch</Code><CanonicalRequestBytes>74 6f 6b</CanonicalRequestBytes></Error>`)
	destination.ReadResponse(s3, &destination.Message{}, &res)
	if len(res.Body) > 0 || !strings.Contains(res.Err, "secret_access_key") {
		t.Errorf("%+v", res)
	}
}

func TestSuccessNeedsTheServicesReceipt(t *testing.T) {
	const helloMD5 = "5d41402abc4b2a76b9719d911017c592"
	for _, c := range []struct {
		to           *surehook.Destination
		header, body string
		stored       bool
	}{
		{s3, `etag:"` + helloMD5 + `"`, ``, true},
		{s3, `etag:"of-an-encrypted-object"`, ``, true},
		{s3, ``, ``, false},
		{s3, ``, `{"ok":true}`, false},
		{s3, `etag:""`, ``, false},
		{s3, `etag:W/"0-2jmj7l5r"`, ``, false},
		{s3, `etag:"b-Ai2R8hgE"`, `{"ok":true}`, false},
		{sqs, ``, `{"MessageId":"1","MD5OfMessageBody":"` + helloMD5 + `"}`, true},
		{sqs, ``, `{"MessageId":"1","MD5OfMessageBody":"d41d8cd98f00b204e9800998ecf8427e"}`, false},
		{sqs, ``, `{"messageId":"1"}`, false},
		{sqs, ``, `{"ok":true}`, false},
		{bus, ``, `{"ok":true}`, false},
	} {
		res := result(200, c.body)
		res.Header = c.header + "\n"
		destination.ReadResponse(c.to, &destination.Message{Body: []byte("hello")}, &res)
		if want := map[bool]surehook.Code{true: surehook.OK, false: surehook.DestinationFailed}[c.stored]; res.Code != want {
			t.Errorf("%s, %s %s: got %q, %s", c.to.Type, c.header, c.body, res.Code, res.Err)
		}
	}
}

func TestABusIsConfirmedOnlyByItsDescription(t *testing.T) {
	for body, confirmed := range map[string]bool{`{"Name":"orders"}`: true, `{"ok":true}`: false, ``: false} {
		res := result(200, body)
		if _, warning := destination.BusCheck(&res); (warning == "") != confirmed {
			t.Errorf("%s: the warning is %q", body, warning)
		}
	}
}
