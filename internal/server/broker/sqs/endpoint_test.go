package sqs

import (
	"net/url"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

func TestTheEndpointFollowsTheQueueURL(t *testing.T) {
	for origin, followed := range map[string]bool{
		"https://sqs.us-east-1.amazonaws.com":                  false,
		"https://sqs.cn-north-1.amazonaws.com.cn":              false,
		"https://eu-west-1.queue.amazonaws.com":                false,
		"https://sqs-fips.us-east-1.amazonaws.com":             true,
		"https://sqs.us-east-1.api.aws":                        true,
		"https://vpce-0a1-b2.sqs.us-east-1.vpce.amazonaws.com": true,
		"http://127.0.0.1:9324":                                true,
	} {
		queue, err := url.Parse(origin + "/123456789012/orders")
		if err != nil {
			t.Fatal(err)
		}
		var options sqs.Options
		useQueueHost(queue)(&options)
		if endpoint := aws.ToString(options.BaseEndpoint); (endpoint == origin) != followed {
			t.Errorf("the endpoint of %s is %q", origin, endpoint)
		}
		configured := sqs.Options{BaseEndpoint: aws.String("http://127.0.0.1:1")}
		useQueueHost(queue)(&configured)
		if *configured.BaseEndpoint != "http://127.0.0.1:1" {
			t.Errorf("%s replaced the configured endpoint", origin)
		}
	}
}
