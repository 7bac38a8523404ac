package destination_test

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/destination"
)

func TestTheRegionAndTheResourceFollowFromTheURL(t *testing.T) {
	const role = "arn:aws:iam::123456789012:role/a/b"
	for _, c := range []struct {
		to                    surehook.Destination
		url, region, resource string
	}{
		{surehook.Destination{Type: "sqs"}, queueURL + ".fifo", "us-east-1", "arn:aws:sqs:us-east-1:123456789012:orders.fifo"},
		{surehook.Destination{Type: "sqs"}, "https://eu-west-2.queue.amazonaws.com/1/q", "eu-west-2", "arn:aws:sqs:eu-west-2:1:q"},
		{surehook.Destination{Type: "sqs"}, "https://sqs.cn-north-1.amazonaws.com.cn/1/q", "cn-north-1", "arn:aws-cn:sqs:cn-north-1:1:q"},
		{surehook.Destination{Type: "sqs"}, "https://sqs.us-gov-west-1.api.aws/1/q", "us-gov-west-1", "arn:aws-us-gov:sqs:us-gov-west-1:1:q"},
		{surehook.Destination{Type: "s3"}, "https://us-west-2.s3.eu-west-1.amazonaws.com/a/b*/", "eu-west-1", "arn:aws:s3:::us-west-2/a/b${*}/*"},
		{surehook.Destination{Type: "s3"}, "https://s3-logs.s3.dualstack.eu-west-1.amazonaws.com", "eu-west-1", "arn:aws:s3:::s3-logs/*"},
		{surehook.Destination{Type: "s3"}, "https://s3-us-west-2.amazonaws.com/logs", "us-west-2", "arn:aws:s3:::logs/*"},
		{surehook.Destination{Type: "s3", Region: "eu-west-1"}, "https://us-west-2.s3.amazonaws.com", "eu-west-1", "arn:aws:s3:::us-west-2/*"},
		{surehook.Destination{Type: "s3", Region: "auto"}, "https://storage.example.com/logs/in", "auto", "arn:aws:s3:::logs/in/*"},
		{surehook.Destination{Type: "sqs"}, "https://sqs.eusc-de-east-1.amazonaws.eu/1/q", "eusc-de-east-1", "arn:aws-eusc:sqs:eusc-de-east-1:1:q"},
		{surehook.Destination{Type: "sqs"}, "https://vpce-1a-2b.sqs.eu-west-1.vpce.amazonaws.com/1/q", "eu-west-1", "arn:aws:sqs:eu-west-1:1:q"},
		{surehook.Destination{Type: "s3"}, "https://logs.s3.eusc-de-east-1.amazonaws.eu/in", "eusc-de-east-1", "arn:aws-eusc:s3:::logs/in/*"},
		{surehook.Destination{Type: "s3"}, "https://s3.eu-west-1.amazonaws.com/logs.example.com", "eu-west-1", "arn:aws:s3:::logs.example.com/*"},
		{surehook.Destination{Type: "s3"}, "https://logs.bucket.vpce-1a-2b.s3.eu-west-1.vpce.amazonaws.com/in", "eu-west-1", "arn:aws:s3:::logs/in/*"},
		{surehook.Destination{Type: "s3"}, "https://bucket.vpce-1a-2b.s3.eu-west-1.vpce.amazonaws.com/logs/in", "eu-west-1", "arn:aws:s3:::logs/in/*"},
		{surehook.Destination{Type: "s3"}, "https://a-b-123456789012.s3-accesspoint.eu-west-1.amazonaws.com/in", "eu-west-1", "arn:aws:s3:eu-west-1:123456789012:accesspoint/a-b/object/in/*"},
		{surehook.Destination{Type: "s3"}, "https://a-123456789012.accesspoint.vpce-1a.s3.eu-west-1.vpce.amazonaws.com", "eu-west-1", "arn:aws:s3:eu-west-1:123456789012:accesspoint/a/object/*"},
		{surehook.Destination{Type: "s3"}, "https://a-x1y2-s3alias.s3.eu-west-1.amazonaws.com/in", "eu-west-1", "arn:aws:s3:eu-west-1:ACCOUNT:accesspoint/ACCESS_POINT/object/in/*"},
		{surehook.Destination{Type: "s3"}, "https://logs-123456789012.s3.eu-west-1.amazonaws.com", "eu-west-1", "arn:aws:s3:::logs-123456789012/*"},
		{surehook.Destination{Type: "s3"}, "https://s3-website.s3.eu-west-1.amazonaws.com", "eu-west-1", "arn:aws:s3:::s3-website/*"},
		{surehook.Destination{Type: "eventbridge", EventBus: "b", RoleARN: role}, busURL, "us-east-1", "arn:aws:events:us-east-1:123456789012:event-bus/b"},
	} {
		if err := destination.Normalize(&c.to, c.url); err != nil {
			t.Fatalf("%s: %v", c.url, err)
		}
		var policy struct{ Statement []struct{ Resource string } }
		if err := json.Unmarshal([]byte(destination.PermissionPolicy(c.to, c.url)), &policy); err != nil {
			t.Fatal(err)
		}
		if got := policy.Statement[0].Resource; c.to.Region != c.region || got != c.resource {
			t.Errorf("%s: %s, %s", c.url, c.to.Region, got)
		}
	}
}

func TestInvalidSettingsNameTheirField(t *testing.T) {
	const role = "arn:aws:iam::123456789012:role/a"
	for _, c := range []struct {
		to        surehook.Destination
		url, path string
	}{
		{surehook.Destination{Type: "kafka"}, queueURL, "destination.type"},
		{*sqs, busURL, "url"},
		{*sqs, queueURL + "?Action=PurgeQueue", "url"},
		{*sqs, queueURL + "%20", "url"},
		{*s3, "https://s3.us-east-1.amazonaws.com/", "url"},
		{*s3, "http://127.0.0.1:9000", "url"},
		{*s3, bucketURL + "/a//b", "url"},
		{*s3, bucketURL + "/a/%2E%2E/b", "url"},
		{*s3, bucketURL + "/100%", "url"},
		{*s3, bucketURL + "/" + strings.Repeat(":", 171), "url"},
		{*bus, busURL + "orders", "url"},
		{*s3, "s3://bucket/prefix", "url"},
		{*s3, "https://bucket.vpce-1a.s3.us-east-1.vpce.amazonaws.com", "url"},
		{*s3, "https://a--use1-az4--x-s3.s3express-use1-az4.us-east-1.amazonaws.com", "url"},
		{*s3, "https://a.mrap.accesspoint.s3-global.amazonaws.com", "url"},
		{*s3, "http://a.s3-website-us-east-1.amazonaws.com", "url"},
		{*s3, queueURL, "url"},
		{*bus, bucketURL, "url"},
		{surehook.Destination{Type: "eventbridge", EventBus: "arn:aws:events:eu-west-1:123456789012:event-bus/a"}, busURL, "destination.event_bus"},
		{surehook.Destination{Type: "s3"}, "https://storage.example.com/b", "destination.region"},
		{surehook.Destination{Type: "sqs", Region: "eu-west-1"}, queueURL, "destination.region"},
		{surehook.Destination{Type: "s3", Region: "a/b"}, "https://storage.example.com/b", "destination.region"},
		{surehook.Destination{Type: "s3", Region: "s3-us-west-2", RoleARN: role}, "https://storage.example.com/b", "destination.region"},
		{surehook.Destination{Type: "sqs", RoleARN: "arn:aws:iam::123456789012:user/a"}, queueURL, "destination.role_arn"},
		{surehook.Destination{Type: "sqs", EventBus: "a"}, queueURL, "destination.event_bus"},
		{surehook.Destination{Type: "eventbridge"}, busURL, "destination.event_bus"},
		{surehook.Destination{Type: "eventbridge", EventBus: "a b"}, busURL, "destination.event_bus"},
		{surehook.Destination{Type: "eventbridge", EventBus: "a", Source: "aws.s3"}, busURL, "destination.source"},
	} {
		err := destination.Normalize(&c.to, c.url)
		if invalid, ok := errors.AsType[*surehook.Error](err); !ok || invalid.Fields[0].Path != c.path {
			t.Errorf("%+v at %s: %v", c.to, c.url, err)
		}
	}
}

func TestOnlyHarmlessHeadersAreAllowed(t *testing.T) {
	for name, want := range map[string]bool{
		"content-type":                 true,
		"X-Amz-Server-Side-Encryption": true,
		"x-amz-meta-team":              true,
		"x-amz-meta-webhook-id":        false,
		"x-amz-copy-source":            false,
		"Authorization":                false,
	} {
		headers := map[string]string{name: "text/plain"}
		if err := destination.CheckHeaders(s3.Type, headers); (err == nil) != want {
			t.Errorf("S3, %s: %v", name, err)
		}
		if err := destination.CheckHeaders(sqs.Type, headers); (err == nil) != (name == "content-type") {
			t.Errorf("SQS, %s: %v", name, err)
		}
		if destination.CheckHeaders(bus.Type, headers) == nil {
			t.Errorf("EventBridge accepts %s", name)
		}
	}
}

func TestCustomMetadataIsLimited(t *testing.T) {
	for size, want := range map[int]bool{511: true, 512: false} {
		value := strings.Repeat("x", size)
		if err := destination.CheckHeaders(s3.Type, map[string]string{"x-amz-meta-a": value, "X-Amz-Meta-B": value}); (err == nil) != want {
			t.Errorf("%d: %v", size, err)
		}
	}
}

func TestABusIsIdentifiedByItsRegionAndAccount(t *testing.T) {
	stored := surehook.Destination{Type: "eventbridge", Region: "us-east-1", EventBus: "a", RoleARN: "arn:aws:iam::111111111111:role/a"}
	for name, c := range map[string]struct {
		change func(*surehook.Destination)
		same   bool
	}{
		"role":    {func(d *surehook.Destination) { d.RoleARN = "arn:aws:iam::111111111111:role/b" }, true},
		"ARN":     {func(d *surehook.Destination) { d.EventBus = "arn:aws:events:us-east-1:111111111111:event-bus/a" }, true},
		"account": {func(d *surehook.Destination) { d.RoleARN = "arn:aws:iam::222222222222:role/a" }, false},
		"region":  {func(d *surehook.Destination) { d.Region = "eu-west-1" }, false},
	} {
		next := stored
		c.change(&next)
		if destination.SameResource(&stored, &next) != c.same {
			t.Errorf("%s: want %t", name, c.same)
		}
	}
}

func TestABucketWithDotsMustBeInThePath(t *testing.T) {
	const address = "https://logs.example.com.s3.us-east-1.amazonaws.com/in"
	to := *s3
	_, unsent := destination.NewRequest(&to, address, &destination.Message{Event: &surehook.Event{ID: "e"}})
	for _, err := range []error{destination.Normalize(&to, address), destination.CheckScheme(&to, address), unsent} {
		if err == nil || !strings.Contains(err.Error(), "https://s3.us-east-1.amazonaws.com/logs.example.com/") {
			t.Errorf("got %v", err)
		}
	}
}
