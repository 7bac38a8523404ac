package destination

import (
	"cmp"
	"encoding/json"
	"net/url"
	"strings"

	"github.com/surehook/surehook"
)

type statement struct {
	Effect    string
	Principal map[string]string `json:",omitempty"`
	Action    []string
	Resource  string                       `json:",omitempty"`
	Condition map[string]map[string]string `json:",omitempty"`
}

func policy(s statement) string {
	s.Effect = "Allow"
	document := struct {
		Version   string
		Statement []statement
	}{"2012-10-17", []statement{s}}
	text, _ := json.MarshalIndent(document, "", "  ") // strings always encode
	return string(text)
}

// PermissionPolicy returns the minimal IAM policy of a destination. Parts of the
// resource that d and endpointURL do not determine are placeholders in capital letters.
func PermissionPolicy(d surehook.Destination, endpointURL string) string {
	u, err := parseURL(endpointURL)
	if err != nil {
		u = &url.URL{}
	}
	d.Region = cmp.Or(regionOf(u), d.Region)
	s := services[d.Type]
	actions := []string{s.action}
	if d.Type == surehook.DestinationEventBridge {
		actions = append(actions, "events:DescribeEventBus")
	}
	return policy(statement{Action: actions, Resource: s.resource(&d, u)})
}

// TrustPolicy returns the trust policy that lets principal assume a role with an external ID.
func TrustPolicy(principal, externalID string) string {
	return policy(statement{
		Principal: map[string]string{"AWS": principal},
		Action:    []string{"sts:AssumeRole"},
		Condition: map[string]map[string]string{"StringEquals": {"sts:ExternalId": externalID}},
	})
}

func regionalARN(service, region, account, resource string) string {
	return strings.Join([]string{"arn", partition(region), service, cmp.Or(region, "REGION"), account, resource}, ":")
}

func accountOf(role string) string { return cmp.Or(firstGroup(roleARN, []byte(role)), "ACCOUNT") }

func partition(region string) string {
	switch {
	case strings.HasPrefix(region, "cn-"):
		return "aws-cn"
	case strings.HasPrefix(region, "us-gov-"):
		return "aws-us-gov"
	case strings.HasPrefix(region, "eusc-"):
		return "aws-eusc"
	}
	return "aws"
}
