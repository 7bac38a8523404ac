package destination

import (
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/surehook/surehook"
)

var (
	// bucketHost matches S3's host names. Its group has the labels before "s3".
	bucketHost = regexp.MustCompile(`^(?:(.+)\.)?s3(?:[.-][a-z0-9.-]+)?\.` + awsDomainPattern + `$`)
	// vpcLabels splits those labels at a VPC endpoint into the name and its kind.
	vpcLabels = regexp.MustCompile(`^(?:(.+)\.)?(bucket|accesspoint)\.vpce-[a-z0-9-]+$`)
	// accessPointLabel has an access point's name and account as its groups.
	accessPointLabel = regexp.MustCompile(`^(.+)-([0-9]{12})$`)
	// otherS3Host matches the S3 services that need another kind of signature, or store nothing.
	otherS3Host = regexp.MustCompile(`(?:^|\.)(?:s3express-[a-z0-9-]+|s3-(?:outposts|object-lambda|global|control|website)[a-z0-9-]*)` +
		`(?:\.dualstack)?(?:\.` + awsRegionPattern + `)?\.` + awsDomainPattern + `$`)
)

// s3Host is the meaning of one of AWS's host names for S3.
type s3Host struct {
	name        string // of the bucket or access point; empty in path style
	accessPoint bool
}

// parseS3Host reports false for the host of any other server.
func parseS3Host(host string) (s3Host, bool) {
	match := bucketHost.FindStringSubmatch(host)
	if match == nil {
		return s3Host{}, false
	}
	if vpc := vpcLabels.FindStringSubmatch(match[1]); vpc != nil {
		return s3Host{name: vpc[1], accessPoint: vpc[2] == "accesspoint"}, true
	}
	return s3Host{name: match[1], accessPoint: strings.HasPrefix(host, match[1]+".s3-accesspoint")}, true
}

// pathStyle reports whether the host is known not to name the bucket.
func pathStyle(u *url.URL) bool {
	if _, err := netip.ParseAddr(u.Hostname()); err == nil {
		return true
	}
	host, isAWS := parseS3Host(u.Hostname())
	return isAWS && host.name == ""
}

// checkS3Host refuses the hosts of AWS at which no delivery can succeed.
func checkS3Host(u *url.URL) error {
	if otherS3Host.MatchString(u.Hostname()) {
		return surehook.Invalid("url", "must name a general purpose bucket or its access point; "+
			"directory buckets, Outposts, Object Lambda, Multi-Region Access Points and website or control hosts are not supported")
	}
	host, _ := parseS3Host(u.Hostname())
	if u.Scheme == "https" && strings.Contains(host.name, ".") {
		service := strings.TrimPrefix(u.Host, host.name+".")
		return surehook.Invalid("url", "must have the bucket in its path, because S3's TLS certificate does not cover a bucket name with dots: use https://"+
			service+"/"+host.name+"/PREFIX")
	}
	return nil
}

// objectsARN takes the bucket or access point from the host if that is one of S3's, and
// otherwise from the path.
func objectsARN(d *surehook.Destination, u *url.URL) string {
	path := segments(u)
	host, _ := parseS3Host(u.Hostname())
	if host.name != "" {
		path = slices.Insert(path, 0, host.name)
	}
	if len(path) == 0 {
		path = []string{"BUCKET"}
	}
	literal := strings.NewReplacer("*", "${*}", "?", "${?}", "$", "${$}")
	objects := literal.Replace(strings.Join(append([]string{""}, path[1:]...), "/")) + "/*"
	isAlias := strings.HasSuffix(path[0], "-s3alias") // which a policy cannot name
	if !host.accessPoint && !isAlias {
		return "arn:" + partition(d.Region) + ":s3:::" + literal.Replace(path[0]) + objects
	}
	name, account := "ACCESS_POINT", "ACCOUNT"
	if match := accessPointLabel.FindStringSubmatch(host.name); match != nil {
		name = match[1]
		account = match[2]
	}
	return regionalARN("s3", d.Region, account, "accesspoint/"+name+"/object"+objects)
}
