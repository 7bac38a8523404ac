package sqs

import (
	"net/url"
	"regexp"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// publicHost matches the ordinary and the legacy hosts of SQS, for which the SDK chooses
// the endpoint, so that its settings for FIPS and IPv6 apply.
var publicHost = regexp.MustCompile(`^(?:sqs\.[a-z0-9-]+|(?:[a-z0-9-]+\.)?queue)\.amazonaws\.com(?:\.cn)?$`)

// useQueueHost sends requests to the host of a queue's URL. The SDK only passes the URL as
// a parameter, and would call the region's public endpoint. An endpoint in the AWS
// configuration takes precedence.
func useQueueHost(queue *url.URL) func(*sqs.Options) {
	return func(o *sqs.Options) {
		if o.BaseEndpoint != nil || publicHost.MatchString(strings.ToLower(queue.Host)) {
			return
		}
		o.BaseEndpoint = aws.String(queue.Scheme + "://" + queue.Host)
		// The SDK refuses these together with an endpoint.
		o.EndpointOptions.UseFIPSEndpoint = aws.FIPSEndpointStateDisabled
		o.EndpointOptions.UseDualStackEndpoint = aws.DualStackEndpointStateDisabled
	}
}
