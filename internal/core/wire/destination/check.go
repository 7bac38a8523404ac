package destination

import (
	"cmp"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/bodyformat"
)

const (
	awsRegionPattern = `[a-z]{2,4}(?:-[a-z]+){1,3}-[0-9]{1,2}`
	awsDomainPattern = `(?:amazonaws\.(?:com|com\.cn|eu)|api\.aws|api\.amazonwebservices\.(?:com\.cn|eu))`
)

var (
	awsRegion = regexp.MustCompile(`^` + awsRegionPattern + `$`)
	// anyRegion also allows the names of S3-compatible services, such as auto or fr-par.
	anyRegion = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{0,62}$`)
	// regionalHost has the region as its group.
	regionalHost = regexp.MustCompile(`(?:^|\.)(?:s3-(?:fips-|website-)?)?(` + awsRegionPattern + `)\.(?:vpce\.|queue\.)?` + awsDomainPattern + `$`)

	roleARN  = regexp.MustCompile(`^arn:aws[a-z-]{0,20}:iam::([0-9]{12}):role/[\w+=,.@/-]{1,576}$`)
	eventBus = regexp.MustCompile(`^(?:arn:aws[a-z-]{0,20}:events:(` + awsRegionPattern + `):[0-9]{12}:event-bus/)?[\w.-]{1,256}$`)
	source   = regexp.MustCompile(`^[!-~]{1,256}$`)
)

// Normalize validates the settings that are not secret, together with the endpoint's
// URL, and fills in the region.
func Normalize(d *surehook.Destination, endpointURL string) error {
	if !Known(d.Type) {
		return surehook.Invalid("destination.type", "must be sqs, s3 or eventbridge")
	}
	u, err := parseURL(endpointURL)
	if err != nil {
		return err
	}
	if err := CheckURL(d.Type, endpointURL); err != nil {
		return err
	}
	d.Region = cmp.Or(d.Region, regionOf(u))
	return cmp.Or(checkRegion(d.Region, u), checkRole(d), checkBus(d))
}

func wrongURL(form string) error { return surehook.Invalid("url", "must be "+form) }

// CheckScheme explains the URL of a destination to someone who gave an ARN, an s3:// address,
// or a host of S3 that cannot be used. d may be nil.
func CheckScheme(d *surehook.Destination, endpointURL string) error {
	if d == nil || !Known(d.Type) {
		return nil
	}
	if !strings.Contains(strings.ToLower(endpointURL), "http") {
		return wrongURL(services[d.Type].urlForm)
	}
	if u, err := parseURL(endpointURL); err == nil {
		return checkS3Host(u)
	}
	return nil
}

// CheckURL refuses a URL that cannot name a resource of the type.
func CheckURL(t surehook.DestinationType, endpointURL string) error {
	s := services[t]
	u, err := parseURL(endpointURL)
	if err != nil {
		return err
	}
	switch {
	case u.Scheme != "https" && u.Scheme != "http", cmp.Or(typeOfHost(u.Hostname()), t) != t:
		return wrongURL(s.urlForm)
	case u.RawQuery != "":
		return surehook.Invalid("url", "must have no query, and be "+s.urlForm)
	}
	return s.checkURL(u)
}

// typeOfHost returns "" unless the host is AWS's own for one of the services.
func typeOfHost(host string) surehook.DestinationType {
	switch {
	case bucketHost.MatchString(host):
		return surehook.DestinationS3
	case !regionalHost.MatchString(host):
		return ""
	case strings.HasPrefix(host, "sqs."):
		return surehook.DestinationSQS
	case strings.HasPrefix(host, "events."):
		return surehook.DestinationEventBridge
	}
	return ""
}

func regionOf(u *url.URL) string { return firstGroup(regionalHost, []byte(u.Hostname())) }

func checkRegion(region string, u *url.URL) error {
	const path = "destination.region"
	if region == "" {
		return surehook.Invalid(path, "is required, because the URL names no AWS region; most compatible servers accept us-east-1")
	}
	if !anyRegion.MatchString(region) {
		return surehook.Invalid(path, "must be a name such as us-east-1, of up to 63 letters, digits and hyphens")
	}
	if inURL := cmp.Or(regionOf(u), region); inURL != region {
		return surehook.Invalid(path, "must be "+inURL+", the region in the URL")
	}
	return nil
}

func checkRole(d *surehook.Destination) error {
	if d.RoleARN == "" {
		return nil
	}
	if !roleARN.MatchString(d.RoleARN) {
		return surehook.Invalid("destination.role_arn", "must be the ARN of an IAM role, such as arn:aws:iam::123456789012:role/surehook")
	}
	// The region becomes part of STS's host name. With "s3", that host would be someone's bucket.
	if !awsRegion.MatchString(d.Region) {
		return surehook.Invalid("destination.region", "must be an AWS region such as us-east-1 with role_arn")
	}
	return nil
}

func checkBus(d *surehook.Destination) error {
	const busPath, sourcePath = "destination.event_bus", "destination.source"
	if d.Type != surehook.DestinationEventBridge {
		return cmp.Or(onlyForEventBridge(busPath, d.EventBus), onlyForEventBridge(sourcePath, d.Source))
	}
	if d.EventBus == "" {
		return surehook.Invalid(busPath, `is required; the account's default bus is named "default"`)
	}
	if !eventBus.MatchString(d.EventBus) {
		return surehook.Invalid(busPath, "must be a bus's ARN, or its name of up to 256 letters, digits, dots, hyphens and underscores")
	}
	if inARN := cmp.Or(firstGroup(eventBus, []byte(d.EventBus)), d.Region); inARN != d.Region {
		return surehook.Invalid(busPath, "is in "+inARN+"; use the service endpoint of that region")
	}
	if !source.MatchString(cmp.Or(d.Source, defaultSource)) {
		return surehook.Invalid(sourcePath, "must be up to 256 printable ASCII characters without spaces")
	}
	if strings.HasPrefix(d.Source, "aws.") {
		return surehook.Invalid(sourcePath, `must not start with "aws.", which AWS reserves`)
	}
	return nil
}

func onlyForEventBridge(path, value string) error {
	if value != "" {
		return surehook.Invalid(path, "applies only to the type eventbridge")
	}
	return nil
}

// CheckHeaders refuses the custom headers that a destination cannot carry.
func CheckHeaders(t surehook.DestinationType, headers map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		if problem := headerProblem(t, name, headers[name]); problem != "" {
			return surehook.Invalid("headers."+name, problem)
		}
	}
	return checkMetadataSize(headers)
}

func headerProblem(t surehook.DestinationType, name, value string) string {
	switch {
	case strings.EqualFold(name, "Content-Type"):
		if t == surehook.DestinationEventBridge && bodyformat.Parse(value).Kind != bodyformat.JSON {
			return "must be a JSON type, because EventBridge accepts only JSON objects"
		}
		return ""
	case t != surehook.DestinationS3:
		return "cannot be sent to " + Name(t) + "; the only custom header is Content-Type"
	case !isS3Header(name):
		return "cannot be sent to S3; the custom headers are Content-Type, x-amz-meta-*, " + strings.Join(s3Headers, ", ")
	}
	return ""
}

// SameResource reports whether two destinations with the same URL deliver to the same
// place. Either may be nil. A bus's name depends on the region and on the role's account.
func SameResource(a, b *surehook.Destination) bool {
	if a == nil || b == nil {
		return a == b
	}
	if a.Type != b.Type {
		return false
	}
	return a.Type != surehook.DestinationEventBridge || busARN(a, nil) == busARN(b, nil)
}
