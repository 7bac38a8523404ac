package credential

import "strings"

// sensitiveWords appear in the names of headers that carry credentials.
var sensitiveWords = []string{"cookie", "auth", "token", "secret", "key", "session", "signature", "passw", "credential", "jwt", "csrf", "xsrf"}

// MaskResponseHeader hides the receiver's own credentials in a response header. The
// name is in lower case.
func MaskResponseHeader(name, value string) string {
	switch name {
	case "content-type", "server", "www-authenticate", "access-control-allow-credentials":
		return value
	case "location", "content-location", "link", "refresh":
		return maskReference(value)
	}
	for _, word := range sensitiveWords {
		if strings.Contains(name, word) {
			return Hidden
		}
	}
	return value
}

// maskReference masks a URL that may be relative or contain user information.
func maskReference(ref string) string {
	suffix := ""
	if i := strings.IndexAny(ref, "?#"); i >= 0 {
		ref, suffix = ref[:i], ref[i:i+1]+Hidden
	}
	segments := strings.Split(ref, "/")
	for i, segment := range segments {
		isHost := i == 2 && segments[1] == ""
		if at := strings.LastIndexByte(segment, '@'); isHost && at >= 0 {
			segments[i] = Hidden + segment[at:]
		} else if !isHost && isToken(segment) {
			segments[i] = Hidden
		}
	}
	return strings.Join(segments, "/") + suffix
}
